// A benchmark preloads this into a broker, to report a container's limit without needing a container.
process.constrainedMemory = () => Number(process.env.BENCH_MEMORY_BYTES);
