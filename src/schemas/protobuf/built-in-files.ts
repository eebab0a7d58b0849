/** The files that a schema can import without a reference, because serializers do not register them. */
import type { DescFile } from '@bufbuild/protobuf';
import * as wkt from '@bufbuild/protobuf/wkt';

const WELL_KNOWN = new Map(
  Object.values(wkt as Record<string, unknown>).flatMap((each) => {
    const file = each as DescFile;
    return file.kind === 'file' ? [[file.proto.name, file] as const] : [];
  }),
);

/** Fields are numbered from 1, in this order. */
function message(name: string, fields: string, rest = ''): string {
  return `message ${name} { ${fields
    .split('; ')
    .map((field, at) => `${field} = ${at + 1};`)
    .join(' ')} ${rest} }`;
}

function enumeration(name: string, values: string): string {
  return `enum ${name} { ${values
    .split(' ')
    .map((value, at) => `${value} = ${at};`)
    .join(' ')} }`;
}

const uses = (file: string): string => `import "google/protobuf/${file}.proto";`;

const GOOGLE_TYPES: Readonly<Record<string, string>> = {
  calendar_period: enumeration(
    'CalendarPeriod',
    'CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR',
  ),
  color: uses('wrappers') + message('Color', 'float red; float green; float blue; google.protobuf.FloatValue alpha'),
  date: message('Date', 'int32 year; int32 month; int32 day'),
  datetime:
    uses('duration') +
    message(
      'DateTime',
      'int32 year; int32 month; int32 day; int32 hours; int32 minutes; int32 seconds; int32 nanos',
      'oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; }',
    ) +
    message('TimeZone', 'string id; string version'),
  dayofweek: enumeration(
    'DayOfWeek',
    'DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY',
  ),
  decimal: message('Decimal', 'string value'),
  expr: message('Expr', 'string expression; string title; string description; string location'),
  fraction: message('Fraction', 'int64 numerator; int64 denominator'),
  interval:
    uses('timestamp') + message('Interval', 'google.protobuf.Timestamp start_time; google.protobuf.Timestamp end_time'),
  latlng: message('LatLng', 'double latitude; double longitude'),
  localized_text: message('LocalizedText', 'string text; string language_code'),
  money: message('Money', 'string currency_code; int64 units; int32 nanos'),
  month: enumeration(
    'Month',
    'MONTH_UNSPECIFIED JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER',
  ),
  phone_number: `message PhoneNumber { ${message('ShortCode', 'string region_code; string number')}
    oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3; }`,
  postal_address: message(
    'PostalAddress',
    'int32 revision; string region_code; string language_code; string postal_code; string sorting_code; ' +
      'string administrative_area; string locality; string sublocality; repeated string address_lines; ' +
      'repeated string recipients; string organization',
  ),
  quaternion: message('Quaternion', 'double x; double y; double z; double w'),
  timeofday: message('TimeOfDay', 'int32 hours; int32 minutes; int32 seconds; int32 nanos'),
};

const META_EXTENSIONS = Object.entries({
  File: 'file',
  Message: 'message',
  Field: 'field',
  Enum: 'enum',
  EnumValue: 'enum_value',
}).map(([options, name]) => `extend google.protobuf.${options}Options { Meta ${name}_meta = 1088; }`);

const TEXTS = new Map<string, string>([
  ...Object.entries(GOOGLE_TYPES).map(([name, text]): [string, string] => [
    `google/type/${name}.proto`,
    `package google.type; ${text}`,
  ]),
  [
    'confluent/meta.proto',
    `package confluent; ${uses('descriptor')}
    ${message('Meta', 'string doc; map<string, string> params; repeated string tags')} ${META_EXTENSIONS.join(' ')}`,
  ],
  // Confluent's Python and JavaScript clients have it under the second name.
  ...['type', 'types'].map((folder): [string, string] => [
    `confluent/${folder}/decimal.proto`,
    `package confluent.type; ${message('Decimal', 'bytes value; uint32 precision; int32 scale')}`,
  ]),
]);

/** A descriptor, or the text of the file. */
export function builtInFile(name: string): DescFile | string | undefined {
  return TEXTS.has(name) ? `syntax = "proto3"; ${TEXTS.get(name)}` : WELL_KNOWN.get(name);
}
