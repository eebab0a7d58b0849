version: v2
modules:
  - path: src/raft/grpc
lint:
  use: [STANDARD]
  except:
    # The files lie beside the code that uses them, and one frame type serves both directions of a link.
    - DIRECTORY_SAME_PACKAGE
    - PACKAGE_DIRECTORY_MATCH
    - RPC_REQUEST_RESPONSE_UNIQUE
    - RPC_REQUEST_STANDARD_NAME
    - RPC_RESPONSE_STANDARD_NAME
    - SERVICE_SUFFIX
  # Standard protocols, whose names are given.
  ignore: [src/raft/grpc/health.proto, src/raft/grpc/reflection.proto]
breaking:
  use: [WIRE]
