/** The libraries that read other engines' Parquet files. The build makes them a bundle that is loaded on first use. */
export { parquetMetadataAsync, parquetScan } from 'hyparquet';
export { compressors } from 'hyparquet-compressors';
