/** gRPC server reflection, for tools such as grpcurl. Descriptors come from the generated code. */
import {
  create,
  createFileRegistry,
  type DescFile,
  type FileRegistry,
  fromBinary,
  fromJsonString,
  type MessageInitShape,
  toBinary,
  toJsonString,
} from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { endCall, type GrpcJsServer, type ServerStream } from './grpc-js-server.ts';
import { file_health } from './health_pb.ts';
import { STATUS } from './http2/grpc-status.ts';
import { file_peer } from './peer_pb.ts';
import { pathOf } from './peer-service.ts';
import {
  file_reflection,
  ServerReflection,
  type ServerReflectionRequest,
  ServerReflectionRequestSchema,
  ServerReflectionResponseSchema,
} from './reflection_pb.ts';

/** Responses that may wait for a client that does not read. */
const QUEUED_RESPONSES_MAX = 100;

type Response = NonNullable<MessageInitShape<typeof ServerReflectionResponseSchema>['messageResponse']>;

export function addReflection(server: GrpcJsServer): void {
  let registry: FileRegistry | undefined;
  const path = pathOf(ServerReflection.method.serverReflectionInfo);
  for (const each of [path, toAlpha(path)]) {
    server.addStream(each, (stream) => {
      registry ??= createRegistry();
      serve(stream, registry);
    });
  }
}

/** Older tools know only v1alpha, which differs in nothing but its package. */
function toAlpha(text: string): string {
  return text.replaceAll('grpc.reflection.v1', 'grpc.reflection.v1alpha');
}

function createRegistry(): FileRegistry {
  const json = toAlpha(toJsonString(FileDescriptorProtoSchema, file_reflection.proto));
  const alpha = { ...fromJsonString(FileDescriptorProtoSchema, json), name: 'reflection_v1alpha.proto' };
  const file = [file_peer.proto, file_health.proto, file_reflection.proto, alpha];
  return createFileRegistry(create(FileDescriptorSetSchema, { file }));
}

function serve(stream: ServerStream, registry: FileRegistry): void {
  stream.on('end', () => stream.end());
  stream.on('data', (bytes: Buffer) => {
    if (stream.writableEnded) return;
    const request = decodeRequest(bytes);
    if (request === undefined) {
      endCall(stream, { code: STATUS.internal, details: 'The request is not a ServerReflectionRequest' });
    } else if (stream.writableLength >= QUEUED_RESPONSES_MAX) {
      endCall(stream, { code: STATUS.resourceExhausted, details: 'Too many responses are unread' });
    } else {
      const fields = { validHost: request.host, originalRequest: request, messageResponse: respond(request, registry) };
      stream.write(
        Buffer.from(toBinary(ServerReflectionResponseSchema, create(ServerReflectionResponseSchema, fields))),
      );
    }
  });
}

function decodeRequest(bytes: Buffer): ServerReflectionRequest | undefined {
  try {
    return fromBinary(ServerReflectionRequestSchema, bytes);
  } catch {
    return undefined;
  }
}

function respond({ messageRequest: request }: ServerReflectionRequest, registry: FileRegistry): Response {
  switch (request.case) {
    case 'listServices': {
      const service = [...registry.files].flatMap((file) => file.services.map(({ typeName }) => ({ name: typeName })));
      return { case: 'listServicesResponse', value: { service } };
    }
    case 'fileByFilename':
      return describe(registry.getFile(request.value));
    case 'fileContainingSymbol':
      return describe(fileOfSymbol(request.value, registry));
    case 'allExtensionNumbersOfType':
      if (registry.getMessage(request.value) === undefined) return error(STATUS.notFound, 'Unknown type');
      return { case: 'allExtensionNumbersResponse', value: { baseTypeName: request.value } };
    case 'fileContainingExtension':
      return error(STATUS.notFound, 'There are no extensions');
    default:
      return error(STATUS.invalidArgument, 'Unknown kind of request');
  }
}

/** The registry has types only, so methods and fields are found through their parent. */
function fileOfSymbol(symbol: string, registry: FileRegistry): DescFile | undefined {
  const type = registry.get(symbol);
  if (type !== undefined) return type.file;
  const dot = symbol.lastIndexOf('.');
  const parent = registry.get(symbol.slice(0, dot));
  const members = parent?.kind === 'service' ? parent.methods : parent?.kind === 'message' ? parent.fields : [];
  return members.some(({ name }) => name === symbol.slice(dot + 1)) ? parent?.file : undefined;
}

/** None of the files imports another, so there are no dependencies to add. */
function describe(file: DescFile | undefined): Response {
  if (file === undefined) return error(STATUS.notFound, 'Unknown file or symbol');
  const fileDescriptorProto = [toBinary(FileDescriptorProtoSchema, file.proto)];
  return { case: 'fileDescriptorResponse', value: { fileDescriptorProto } };
}

function error(errorCode: number, errorMessage: string): Response {
  return { case: 'errorResponse', value: { errorCode, errorMessage } };
}
