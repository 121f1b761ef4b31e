openapi: 3.1.0
info:
  title: RAP local API
  version: 1.0.0
  license: {name: Apache-2.0, identifier: Apache-2.0}
  description: |
    The API is served on `<data-dir>/rap.sock` (HTTP/1.1, mode 0600). The kernel identifies the caller, whom the
    audit log records as `uid:N`. Over HTTPS, requests are signed as described in api.md. The CLI is a client
    of this API.

    * **Reads** are linearizable. `?stale=true` reads the local copy, and fails with `no_quorum` until the
      authority has reached a quorum once since it started. `Rap-Index` is the log index that the response
      reflects. `Rap-Last-Contact-Ms` is the time since the last contact with the leader.
    * **Changes** take an `Idempotency-Key` (a UUID). The first response is stored for 24 h and returned again
      for the same key. Without a key the server generates one, so a retry may repeat the change.
      `?dry_run=true` validates and describes a change without making it.
    * **Errors** are RFC 9457 problems with a stable `code`. Most refusals also have a stable `reason`, which is
      more specific. The wording of `detail` may change in any release. Status 503 has `Retry-After`: the
      request was not queued, so repeat it with the same key. `timeout` (504) means that there is a quorum but
      the request's deadline passed. `no_quorum` and `timeout` add `epoch`, `term`, `seen`, `needed` and
      `outcome`. `split_not_ready` adds `gaps`, each with `gap`, `subject` and `detail`.
    * Unknown fields, unknown query parameters and duplicate fields are refused, not ignored.
    * A body has at most 1 MiB, and the whole request must arrive within 15 s.
    * `x-right` is the lowest role that may call an operation. Callers on the local socket have all roles.
servers:
  - url: http://localhost
    description: over the UNIX socket, e.g. `curl --unix-socket /var/lib/rap/rap.sock http://localhost/v1/status`
components:
  parameters:
    id:
      {name: id, in: path, required: true, schema: {type: string},
       description: "An id, a unique prefix or suffix of an id (at least 4 characters), or a name in any letter case.
         A node also matches the full name of its host"}
    dst:
      {name: dst, in: path, required: true, schema: {type: string},
       description: "A node id, a prefix (at least 4 characters) of an id that this node knows, pool:NAME or
         resource:NAME. An authority also accepts a node name"}
    limit: {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 500, default: 100}}
    cursor: {name: cursor, in: query, schema: {type: string}, description: The next_cursor of the previous page}
    stale: {name: stale, in: query, schema: {type: boolean, default: false}}
    dry_run:
      {name: dry_run, in: query, schema: {type: boolean, default: false},
       description: "Evaluate the request, including any refusal, without changing anything"}
    timeout:
      {name: timeout, in: query, schema: {type: string, default: 30s, examples: [500ms, 30s]},
       description: "The deadline of the request, at most 120s"}
    idempotency_key:
      {name: Idempotency-Key, in: header, schema: {type: string, format: uuid},
       description: "A repeated key gets the same response. A different request with the same key gets status 422"}
  headers:
    Rap-Index: {description: The log index that a read reflects, schema: {type: integer}}
    Rap-Last-Contact-Ms: {description: Milliseconds since the last contact with the leader (reads only), schema: {type: integer}}
  responses:
    problem:
      description: The request was refused or failed
      headers:
        Retry-After: {description: The seconds to wait after status 503, schema: {type: integer}}
        Allow: {description: The allowed methods after status 405, schema: {type: string}}
        Rap-Request-Id: {description: The Idempotency-Key that the server used, schema: {type: string, format: uuid}}
      content:
        application/problem+json:
          schema:
            type: object
            required: [type, title, status, detail, instance, code]
            properties:
              type: {type: string, examples: ["urn:rap:problem:no_quorum"]}
              title: {type: string}
              status: {type: integer}
              detail: {type: string}
              instance: {type: string}
              code: {$ref: '#/components/schemas/code'}
              reason:
                type: string
                description: The stable name of the specific refusal. It is absent when there is only the `code`.
                examples: [grant_not_found, second_approver_required]
              request_id: {type: string, format: uuid}
              errors:
                type: array
                items: {type: object, properties: {pointer: {type: string}, code: {type: string}, detail: {type: string}}}
              epoch: {type: integer}
              term: {type: integer}
              seen: {type: integer, description: The number of authorities in contact}
              needed: {type: integer, description: The size of a quorum}
              outcome: {type: string, enum: [none, unknown], description: "none means that no change was proposed"}
    # From here on written by tools/openapi from the rows of src/wire/nouns/
    live: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/live'}}}}
    ready: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/ready'}}}}
    client_download_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/client_download'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    status: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/status'}}}}
    config: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/config'}}}}
    verified_config: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/verified_config'}}}}
    fabric_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/fabric'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    cluster: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/cluster'}}}}
    cluster_summary: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/cluster_summary'}}}}
    single_points: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/single_points'}}}}
    gate_key: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/gate_key'}}}}
    leftover_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/leftover'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    local_admin: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/local_admin'}}}}
    capability: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/capability'}}}}
    https_certificate_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/https_certificate'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    group_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/group'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    group: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/group'}}}}
    organization_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/organization'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    organization: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/organization'}}}}
    panel: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/panel'}}}}
    membership_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/membership'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    alert_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/alert'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    alert: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/alert'}}}}
    audit_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/audit'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    verified_audit: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/verified_audit'}}}}
    segment: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/segment'}}}}
    feed_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/feed'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    feed: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/feed'}}}}
    token_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/token'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    token: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/token'}}}}
    installer: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/installer'}}}}
    request_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/request'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    request: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/request'}}}}
    node_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/node'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    node_count_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/node_count'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    node: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/node'}}}}
    service_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/service'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    ping: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/ping'}}}}
    membership: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/membership'}}}}
    node_mesh: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/node_mesh'}}}}
    heartbeat_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/heartbeat'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    requirement: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/requirement'}}}}
    role_kind_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/role_kind'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    role_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/role'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    role: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/role'}}}}
    authority_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/authority'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    prepared: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/prepared'}}}}
    authority: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/authority'}}}}
    leadership: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/leadership'}}}}
    trust: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/trust'}}}}
    backup: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/backup'}}}}
    piece: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/piece'}}}}
    term_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/term'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    fault_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/fault'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    permit: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/permit'}}}}
    fault: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/fault'}}}}
    cleared: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/cleared'}}}}
    partition_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/partition'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    partition: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/partition'}}}}
    plan: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/plan'}}}}
    report_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/report'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    divergence_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/divergence'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    split_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/split'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    split: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/split'}}}}
    split_report: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/split_report'}}}}
    mirror: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/mirror'}}}}
    comparison: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/comparison'}}}}
    mesh: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/mesh'}}}}
    link_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/link'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    way_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/way'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    intent_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/intent'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    intent: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/intent'}}}}
    qos_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/qos'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    qos: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/qos'}}}}
    pool_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/pool'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    pool: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/pool'}}}}
    route_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/route'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    route_id: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/route_id'}}}}
    route: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/route'}}}}
    resource_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/resource'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    resource: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/resource'}}}}
    jwks: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/jwks'}}}}
    user_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/user'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    user: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/user'}}}}
    team_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/team'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    team: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/team'}}}}
    idp_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/idp'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    idp: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/idp'}}}}
    idp_secret: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/idp_secret'}}}}
    idp_trial: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/idp_trial'}}}}
    idp_key_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/idp_key'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    idp_unblocked: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/idp_unblocked'}}}}
    peer_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/peer'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    peer: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/peer'}}}}
    peer_offer: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/peer_offer'}}}}
    peer_poll: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/peer_poll'}}}}
    person: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/person'}}}}
    login: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/login'}}}}
    device: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/device'}}}}
    providers: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/providers'}}}}
    id_token: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/id_token'}}}}
    login_status: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/login_status'}}}}
    login_request: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/login_request'}}}}
    device_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/device'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    device_approval: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/device_approval'}}}}
    wireguard_device: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/wireguard_device'}}}}
    wireguard_device_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/wireguard_device'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    wireguard_gateway_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/wireguard_gateway'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    robot: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/robot'}}}}
    robot_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/robot'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    computer: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/computer'}}}}
    factor_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/factor'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    factor: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/factor'}}}}
    codes: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/codes'}}}}
    grant_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/grant'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    grant: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/grant'}}}}
    who_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/who'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    user_access_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/user_access'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    policy: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/policy'}}}}
    policy_upload: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/policy_upload'}}}}
    policy_preview: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/policy_preview'}}}}
    policy_result: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/policy_result'}}}}
    batch: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/batch'}}}}
    access: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/access'}}}}
    access_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/access'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    eligible_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/eligible'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    explanation: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/explanation'}}}}
    confirmation: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/confirmation'}}}}
    confirmations: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/confirmations'}}}}
    lease_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/lease'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    lease: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/lease'}}}}
    session_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/session'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    session: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/session'}}}}
    recording: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/recording'}}}}
    statements: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/statements'}}}}
    statement_text: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/statement_text'}}}}
    workload_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/workload'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    workload: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workload'}}}}
    workload_batch: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workload_batch'}}}}
    workload_revision_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/workload_revision'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    workload_log: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workload_log'}}}}
    workspace: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace'}}}}
    workspace_control: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_control'}}}}
    workspace_mailbox: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_mailbox'}}}}
    workspace_consumers: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_consumers'}}}}
    workspace_preflight: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_preflight'}}}}
    workspace_receipt: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_receipt'}}}}
    workspace_forgotten: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_forgotten'}}}}
    workspace_gate_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/workspace_gate'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    workspace_gate: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_gate'}}}}
    workspace_check: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_check'}}}}
    workspace_report: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_report'}}}}
    vpn_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/vpn'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    vpn: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/vpn'}}}}
    vpn_route: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/vpn_route'}}}}
    release_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/release'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    release: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/release'}}}}
    release_piece: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/release_piece'}}}}
    release_keys_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/release_keys'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    release_keys: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/release_keys'}}}}
    release_description: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/release_description'}}}}
    rollout: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/rollout'}}}}
    channel_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/channel'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    channel_follower: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/channel_follower'}}}}
    rollout_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/rollout'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    rollout_pin: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/rollout_pin'}}}}
    leak_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/leak'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    config_placement_page: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/config_placement'}},
      next_cursor: {type: [string, 'null']}, total: {$ref: '#/components/schemas/total'}}}}}}
    config_copies: {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/config_copies'}}}}
  schemas:
    total: {type: integer, description: The number of matching rows
      (only on the first page of a list that takes sort)}
    code: {type: string, description: A stable error code; x-status has its HTTP status, x-status: {invalid: 400,
      malformed: 400, too_large: 413, not_found: 404, denied: 403, conflict: 409, exists: 409, ambiguous: 409, io: 500,
      corrupt: 500, schema: 500, busy: 503, timeout: 504, canceled: 503, closed: 503, unreachable: 503, no_quorum: 503,
      not_leader: 503, outcome_unknown: 503, fenced: 409, crypto: 500, bad_signature: 400, bad_certificate: 400,
      certificate_expired: 403, revoked: 403, wrong_cluster: 409, wrong_node: 409, not_authority: 403, rollback: 409,
      expired: 409, token_unknown: 404, token_expired: 409, token_revoked: 409, token_used: 409, token_scope: 403,
      bad_csr: 400, key_known: 409, key_revoked: 409, name_taken: 409, fingerprint_mismatch: 409, already_decided: 409,
      rejected: 409, no_capability: 409, role_unknown: 400, quorum_at_risk: 409, idempotency_key_reused: 422,
      no_service: 503, diverged: 500, unsupported: 501, out_of_scope: 403, rate_limited: 429, bad_name: 400,
      certificate_required: 403, not_witnessed: 403, bad_proof: 403, bad_authority_set: 403, history_rewritten: 403,
      mirror_unavailable: 503, membership_disabled: 403, split_not_ready: 409, address_taken: 409,
      mirror_not_ready: 409, code_unknown: 404, not_logged_in: 403, no_grant: 403, approval_needed: 409,
      lease_ended: 403, target_refused: 403, target_unreachable: 503, faults_forbidden: 403, no_way_back: 409,
      secret_unusable: 403, internal: 500, touch_needed: 403, factor_needed: 403, recorded: 403, touch_wrong: 403}}
    live: {type: object, properties: {live: {type: [boolean, 'null']}}}
    ready: {type: object, properties: {ready: {type: [boolean, 'null']}}}
    client_download: {type: object, properties: {name: {type: [string, 'null'], description: "The file name; GET
      /install/NAME returns the file"}, system: {type: [string, 'null'], description: "The operating system and
      architecture, such as windows-amd64, macos-arm64 or debian12-amd64"}, format: {type: [string, 'null'],
      description: "zip, tar.gz or deb"}, version: {type: [string, 'null']}, sha256: {type: [string, 'null']},
      size_bytes: {type: [integer, 'null']}, available: {type: [boolean, 'null'], description: "Whether this authority
      has received the file"}}}
    status: {type: object, properties: {node_id: {type: [string, 'null']}, node_name: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, cluster_name: {type: [string, 'null']},
      authority_state: {type: [string, 'null']}, leader: {type: [string, 'null']}, raft_role: {type: [string, 'null']},
      state_digest: {type: [string, 'null']}, membership_status: {type: [string, 'null']},
      health: {type: [string, 'null']}, connected_to: {type: [string, 'null']}, contact_error: {type: [string, 'null']},
      next_expiry_of: {type: [string, 'null']}, listen: {type: [string, 'null']}, version: {type: [string, 'null']},
      transport: {type: [string, 'null'], description: "How this node reaches the authorities: udp or https; null
      while neither works"}, https_fallback: {type: [object, 'null'], description: "null while UDP works; else state
      (active, failing, inactive or off), and if they apply, authority, address, reason (blocked, throttled or
      forced), proxy, error and detail"}, local_network_denied: {type: [string, 'null'], description: "An address on
      the local network to which macOS refuses to send; otherwise absent"}, relay_error: {type: [string, 'null'],
      description: "On a client device, why relayed sessions fail: relay_unreachable, relay_unanswered or
      relay_self_test; otherwise absent"}, udp_loss_percent: {type: [integer, 'null'], description: "The share of UDP
      packets that is lost; absent unless the loss is heavy or UDP is throttled"},
      release_name: {type: [string, 'null'], description: "The version name of the release that the daemon runs;
      absent for the package's program"}, keyless_ssh: {type: [string, 'null'], description: "The state of keyless
      SSH, as in the document of a node; off on a client"}, programs_version: {type: [string, 'null'], description: "The
      version of the host's other programs, such as the rap command and rap-net"},
      programs_release: {type: [string, 'null'], description: "The release number of those programs"},
      programs_error: {type: [string, 'null'], description: "Why the updater has not brought them to the daemon's
      release; absent if it has"}, sandbox: {type: [object, 'null'], description: "On a host, whether the daemon's
      child processes get seccomp and landlock"}, https_process: {type: [object, 'null'], description: "The pid (0
      while it does not run), restarts and last_exit of the HTTPS process; absent if it was never needed"},
      recording_shares: {type: [array, 'null'], items: {type: object}, description: "The users and organizations that
      have nearly used their share of a recording limit; absent if there are none"}, gate: {type: [string, 'null'],
      description: "on if this node drops first UDP packets that lack a tag under the gate key, or off"},
      gate_key_id: {type: [string, 'null'], description: "Identifies the gate key that this node has received and
      stored; null if there is none"}, roles: {type: [array, 'null'], items: {type: string}},
      quorum: {type: [boolean, 'null']}, ready: {type: [boolean, 'null']}, degraded: {type: [boolean, 'null']},
      connected: {type: [boolean, 'null']}, cut_off: {type: [boolean, 'null']}, epoch: {type: [integer, 'null']},
      term: {type: [integer, 'null']}, index: {type: [integer, 'null']}, commit_index: {type: [integer, 'null']},
      voters: {type: [integer, 'null']}, needed: {type: [integer, 'null']}, config_version: {type: [integer, 'null']},
      certificate_alarms: {type: [integer, 'null']}, pid: {type: [integer, 'null']},
      epoch_base_index: {type: [integer, 'null']}, epoch_base_term: {type: [integer, 'null']},
      divergence_rows: {type: [integer, 'null']}, last_contact_at: {type: [string, 'null'], format: date-time},
      config_expires_at: {type: [string, 'null'], format: date-time},
      certificate_expires_at: {type: [string, 'null'], format: date-time},
      next_expiry_at: {type: [string, 'null'], format: date-time},
      epoch_began_at: {type: [string, 'null'], format: date-time}, seen: {type: [integer, 'null'], description: "The
      number of voters in contact with the leader, including the leader; null if not yet known here"},
      level_known: {type: [integer, 'null'], description: "The highest schema level that this binary supports"},
      state_known: {type: [boolean, 'null'], description: "false on an authority that is upgrading, or has had no
      quorum since it started. Such an authority answers no reads, and omits forgery_reports, level and state_digest"},
      upgrade_waits: {type: [string, 'null'], description: "What an authority waits for while its authority_state is
      upgrading; absent in other states"}, forgery_reports: {type: [integer, 'null'], description: "The number of
      forgeries that nodes reported in the last 24 hours"}, level: {type: [integer, 'null'], description: "The schema
      level of the replicated state"}, form_waits: {type: [string, 'null'], description: "The reason that this host's
      data still has the storage format of the previous version; absent if it does not"},
      identity_used_at: {type: [string, 'null'], format: date-time, description: "The address from which another host
      uses the identity of this node"}, clock_ahead_ms: {type: [integer, 'null'], description: "How far this host's
      clock is ahead of the authority's"}, advertise: {type: [string, 'null'], description: "The address at which
      other nodes reach this node"}, configs_kept: {type: [integer, 'null'], description: "The number of other nodes'
      configurations that this node caches for control plane outages"}, configs_kept_version: {type: [integer, 'null'],
      description: "The version up to which the cached configurations include all changes"},
      epoch_began_by: {type: [string, 'null'], description: "recover, promote or restore; absent in epoch 1"},
      epoch_rival: {type: [boolean, 'null'], description: "Whether another recovery started the same epoch with a
      different statement"}, faults_allowed: {type: [boolean, 'null']},
      faults: {type: [array, 'null'], items: {type: object}, description: "The injected faults that are active on this
      node"}, faults_in_cluster: {type: [integer, 'null'], description: "On an authority, the number of active faults
      in the cluster"}, fenced_by_epoch: {type: [integer, 'null'], description: "On a fenced authority, the epoch that
      fenced it"}}}
    config: {type: object, properties: {cluster_id: {type: [string, 'null']}, node_id: {type: [string, 'null']},
      signed_by: {type: [string, 'null']}, audit_head: {type: [string, 'null']}, epoch: {type: [integer, 'null']},
      config_version: {type: [integer, 'null']}, audit_seq: {type: [integer, 'null']},
      revocations: {type: [integer, 'null']}, issued_at: {type: [string, 'null'], format: date-time},
      expires_at: {type: [string, 'null'], format: date-time}, roles: {type: [array, 'null'], items: {type: string}},
      relays: {type: [array, 'null'], items: {type: string}}, peers: {type: [array, 'null'], items: {type: string}},
      intents: {type: [array, 'null'], items: {type: string}}, pools: {type: [array, 'null'], items: {type: string}},
      resources: {type: [array, 'null'], items: {type: string}},
      authorities: {type: [array, 'null'], items: {type: object}}, mesh: {type: [object, 'null']}}}
    verified_config: {type: object, properties: {ok: {type: [boolean, 'null']}, witnessed: {type: [boolean, 'null']},
      epoch: {type: [integer, 'null']}, config_version: {type: [integer, 'null']},
      authority_set: {type: [integer, 'null']}, authority_set_members: {type: [integer, 'null']},
      signed_by: {type: [string, 'null']}, expires_at: {type: [string, 'null'], format: date-time}}}
    fabric: {type: object, properties: {node_id: {type: [string, 'null']}, path: {type: [string, 'null'], description:
      "direct, or via followed by the id of the next hop"}, address: {type: [string, 'null']},
      authority: {type: [boolean, 'null']}, rtt_us: {type: [integer, 'null']}, packets_lost: {type: [integer, 'null']},
      up_since_at: {type: [string, 'null'], format: date-time}, dialled: {type: [boolean, 'null']},
      bytes_in: {type: [integer, 'null']}, bytes_out: {type: [integer, 'null']},
      authenticated: {type: [boolean, 'null']}, bulk: {type: [boolean, 'null']}}}
    cluster: {type: object, properties: {id: {type: [string, 'null']}, name: {type: [string, 'null']},
      slug: {type: [string, 'null']}, status: {type: [string, 'null']}, region: {type: [string, 'null']},
      root_id: {type: [string, 'null']}, metadata: {type: [string, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, updated_at: {type: [string, 'null'], format: date-time},
      config_version: {type: [integer, 'null']}, epoch: {type: [integer, 'null']}, term: {type: [integer, 'null']},
      index: {type: [integer, 'null']}, nodes_count: {type: [integer, 'null']},
      computers_count: {type: [integer, 'null']}, authorities_count: {type: [integer, 'null']},
      pending_requests_count: {type: [integer, 'null']}, role_gaps: {type: [integer, 'null']},
      open_partitions: {type: [integer, 'null']}, certificate_alarms: {type: [integer, 'null']},
      faults_on: {type: [integer, 'null']}, test_telemetry: {type: [boolean, 'null']},
      faults_allowed: {type: [boolean, 'null']}, faults_seq: {type: [integer, 'null'], description: "The sequence
      number of the last permission to inject faults"}, local_admin: {type: [string, 'null'], description: "full, or
      read-only if root on an authority cannot make changes and users must sign them"},
      factors: {type: [string, 'null'], description: "The MFA policy: optional, privileged or required"},
      workloads: {type: [string, 'null'], description: "The workload policy: any or signed"},
      recording_retention_ms: {type: [integer, 'null']}, recording_size_mib: {type: [integer, 'null']},
      recording_storage_mib: {type: [integer, 'null']}, unix_uids: {type: [string, 'null'], description: "The range of
      UIDs for new personal accounts"}, capabilities: {type: [string, 'null'], description: "The capabilities that
      roles need: reported or verified"}, workload_health: {type: [object, 'null'], description: "The number of
      workloads that should run (total), and of those that lack instances (short) or reports (unknown)"},
      config_copies: {type: [object, 'null'], description: "The number of configuration copies requested, and the
      lowest number that a node has"}, local_admin_seq: {type: [integer, 'null'], description: "The sequence number of
      the owner's last change of local_admin"}, nodes_by_health: {type: [object, 'null']},
      memberships: {type: [object, 'null']}, role_coverage: {type: [array, 'null'], items: {type: object}},
      quorum: {type: [object, 'null'], description: "The number of authorities in contact, the number needed, and
      since when there are too few"}, ingress_url: {type: [string, 'null'], description: "The URL of the web console
      at an open web ingress; absent if there is none"}, ingress: {type: [array, 'null'], items: {type: string},
      description: "One entry per web ingress node: \"NODE: open\", or what the node lacks to serve browsers"},
      acme: {type: [object, 'null'], description: "name, directory, email, private_ca, and accepted_by and accepted_at
      of the CA's terms; null while ACME is off"}, security_warnings: {type: [array, 'null'], items: {type: object},
      description: "kind, detail and next of each unsafe setting of the authorities, and of each alert about keyless
      SSH or an outdated node"}, gate: {type: [string, 'null'], description: "on if nodes drop first UDP packets that
      lack a tag under the gate key, or off"}, gate_key_id: {type: [string, 'null'], description: "Identifies the
      current gate key, and does not disclose it"}, gate_rotating: {type: [boolean, 'null'], description: "Whether
      nodes still accept the previous gate key"}, gate_pending: {type: [boolean, 'null'], description: "The gate is
      off, and turns on once gate_waiting is empty"}, gate_waiting_count: {type: [integer, 'null'], description: "The
      number of nodes, client devices and join tokens that may lack the current gate key"},
      gate_waiting: {type: [array, 'null'], items: {type: string}, description: "The first 100 of them"},
      health: {type: [string, 'null'], description: "healthy, degraded, partitioned or no_quorum"},
      reasons: {type: [array, 'null'], items: {type: string}, description: "The reasons that the cluster is not
      healthy, one sentence each"}}}
    cluster_summary: {type: object, properties: {cluster: {type: [object, 'null'], description: "The response of GET
      /v1/cluster"}, live: {type: [boolean, 'null'], description: "Whether the leader supplied the load and the
      observed state of roles and workloads"}, voters: {type: [array, 'null'], items: {type: object}, description: "name,
      leader and in_contact of each voter; in_contact is null if it is unknown"}, load: {type: [object, 'null'],
      description: "The load of the nodes that report it; null if it is unknown"},
      nodes_by_region: {type: [array, 'null'], items: {type: object}, description: "name, nodes and healthy, for the
      64 largest groups of active nodes"}, nodes_by_version: {type: [array, 'null'], items: {type: object},
      description: "name, nodes and healthy, for the 64 largest groups of active nodes"},
      resources_by_protocol: {type: [array, 'null'], items: {type: object}}, open_sessions: {type: [integer, 'null']},
      pending_access_requests: {type: [integer, 'null']}, alerts: {type: [object, 'null'], description: "The numbers
      of critical alerts and warnings that are firing, and the first title"},
      ca_expires_at: {type: [string, 'null'], format: date-time, description: "The earliest expiry of a root CA or an
      issuing CA"}, peers: {type: [array, 'null'], items: {type: object}, description: "The items of GET /v1/peers"},
      capacity: {type: [array, 'null'], items: {type: object}, description: "name, used and limit of each cluster-wide
      limit"}, workloads: {type: [array, 'null'], items: {type: object}, description: "name, desired, places, and the
      assigned, running and degraded instances, or null"}}}
    single_points: {type: object, properties: {evaluated: {type: [boolean, 'null'], description: "False if the cluster
      has fewer than three authorities, and then the list is empty"},
      items: {type: [array, 'null'], items: {type: object}, description: "kind, node_id, node_name, subjects,
      subjects_count, detail, next and command of each single point of failure"}, omitted: {type: [integer, 'null'],
      description: "The number of entries beyond the limit of their kind"},
      host_services_count: {type: [integer, 'null'], description: "The number of resources that are not listed because
      their target is their serving node"}, unreported_count: {type: [integer, 'null'], description: "The number of
      nodes that count as working, but have not reported to the current leader yet"}}}
    gate_key: {type: object, properties: {gate_key: {type: [string, 'null'], description: "In hex; null if the cluster
      has none yet"}}}
    leftover: {type: object, properties: {kind: {type: [string, 'null']}, detail: {type: [string, 'null']},
      next: {type: [string, 'null']}, id: {type: [string, 'null']}}}
    local_admin: {type: object, properties: {local_admin: {type: [string, 'null']},
      codes_ended: {type: [integer, 'null'], description: "The number of unused invite codes that became invalid"}}}
    capability: {type: object, properties: {capability: {type: [string, 'null']}, automatic: {type: [boolean, 'null']}}}
    https_certificate: {type: object, properties: {node_name: {type: [string, 'null']}, name: {type: [string, 'null']},
      state: {type: string}, expires_at: {type: [string, 'null'], format: date-time},
      retry_at: {type: [string, 'null'], format: date-time}, problem: {type: [string, 'null']},
      id: {type: [string, 'null']}, node_id: {type: [string, 'null']}, label: {type: [string, 'null'], description: "The
      first label of a web application's name; null for the web console"}}}
    group: {type: object, properties: {name: {type: [string, 'null']}, parent_name: {type: [string, 'null']},
      kind: {type: [string, 'null']}, nodes_count: {type: [integer, 'null']}, id: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, parent_group_id: {type: [string, 'null']},
      created_at: {type: [string, 'null'], format: date-time},
      member_names: {type: [array, 'null'], items: {type: string}},
      group_names: {type: [array, 'null'], items: {type: string}}}}
    organization: {type: object, properties: {id: {type: [string, 'null']}, name: {type: [string, 'null']},
      test_telemetry: {type: [boolean, 'null']}, created_at: {type: [string, 'null'], format: date-time},
      cluster_id: {type: [string, 'null']}, slug: {type: [string, 'null']}, status: {type: [string, 'null']}}}
    panel: {type: object, properties: {id: {type: [string, 'null']}, name: {type: [string, 'null']},
      resources: {type: [array, 'null'], items: {type: object}, description: "The organization's resources, with their
      health and number of open sessions"}, people: {type: [array, 'null'], items: {type: object}, description: "The
      organization's users"}, grants: {type: [array, 'null'], items: {type: object}, description: "The organization's
      grants"}, sessions: {type: [array, 'null'], items: {type: object}, description: "The open sessions"},
      entries: {type: [array, 'null'], items: {type: object}, description: "The organization's pools (kind pool) and
      the addresses at which its users enter (kind entry)"}, networks: {type: [array, 'null'], items: {type: object},
      description: "The organization's subnets and exit nodes"}, events: {type: [array, 'null'], items: {type: object},
      description: "The audit events, newest first"}}}
    membership: {type: object, properties: {cluster_id: {type: [string, 'null']}, node_id: {type: [string, 'null']},
      node_name: {type: [string, 'null']}, membership_status: {type: [string, 'null']},
      group_id: {type: [string, 'null']}, joined_at: {type: [string, 'null'], format: date-time},
      last_seen_at: {type: [string, 'null'], format: date-time}}}
    alert: {type: object, properties: {title: {type: [string, 'null']}, severity: {type: string, description: "bad
      (critical) or warn (warning)"}, began_at: {type: [string, 'null'], format: date-time},
      ended_at: {type: [string, 'null'], format: date-time}, next: {type: [string, 'null'], description: "The
      suggested command"}, id: {type: [string, 'null']}, detail: {type: [string, 'null']},
      muted_until_at: {type: [string, 'null'], format: date-time}, cluster_id: {type: [string, 'null']},
      kind: {type: [string, 'null']}, subject_id: {type: [string, 'null']}, subject_name: {type: [string, 'null']},
      told_at: {type: [string, 'null'], format: date-time}, told: {type: [integer, 'null'], description: "The
      notification state. 0: none sent; 1: sending the firing notice; 2: firing notice sent; 3: sending the resolved
      notice; 4: resolved notice sent"}}}
    audit: {type: object, properties: {seq: {type: [integer, 'null']}, authority_term: {type: [integer, 'null']},
      authority_index: {type: [integer, 'null']}, id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']},
      organization_id: {type: [string, 'null']}, event_type: {type: [string, 'null']},
      actor_kind: {type: [string, 'null']}, actor_id: {type: [string, 'null']}, subject_type: {type: [string, 'null']},
      subject_id: {type: [string, 'null']}, prev_hash: {type: [string, 'null']}, hash: {type: [string, 'null']},
      high_risk: {type: [boolean, 'null']}, details: {type: [object, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, actor_name: {type: [string, 'null'], description: "With
      names=true, the name of the node that acted"}, actor_host: {type: [string, 'null'], description: "With
      names=true, the authority on whose host actor_id is a uid"}, subject_name: {type: [string, 'null'], description:
      "With names=true, the name of the subject"}, recorded: {type: [boolean, 'null'], description: "With names=true,
      whether the session has a recording; null if the session is unknown"}, user: {type: [string, 'null'],
      description: "The user who acted, or whose session the event is about"}, target_user: {type: [string, 'null'],
      description: "The user whom another actor's change concerns"}, resource: {type: [string, 'null'], description: "The
      name of the resource, or the pattern of a grant"}, account: {type: [string, 'null'], description: "The Unix
      account of a keyless SSH login or an access request; several are separated by commas"},
      account_claimed: {type: [string, 'null'], description: "The Unix account that the SSH client asked for, which
      RAP did not verify"}, source_address: {type: [string, 'null'], description: "The client's IP address"},
      device: {type: [string, 'null'], description: "The name of the client device"},
      approved_by: {type: [string, 'null'], description: "The approver of the lease or of the access request"},
      session_id: {type: [string, 'null'], description: "The session that the event is about"},
      cause: {type: [string, 'null'], description: "For a refusal, the meaning of its code as a sentence"}}}
    verified_audit: {type: object, properties: {rows: {type: [integer, 'null']}, head: {type: [string, 'null']},
      ok: {type: [boolean, 'null']}}}
    segment: {type: object, properties: {offset: {type: [integer, 'null']}, size_bytes: {type: [integer, 'null']},
      data: {type: [string, 'null'], description: "The bytes, in hex"}}}
    feed: {type: object, properties: {name: {type: [string, 'null']}, url: {type: [string, 'null']},
      state: {type: string, description: "pending until the first delivery, then active or failing"},
      sent_seq: {type: [integer, 'null'], description: "The sequence number of the last event that the receiver
      confirmed"}, behind: {type: [integer, 'null'], description: "The number of events after sent_seq"},
      last_error: {type: [string, 'null'], description: "The cause of the current failure; null while the feed works"},
      sent_at: {type: [string, 'null'], format: date-time},
      failing_since_at: {type: [string, 'null'], format: date-time}, credential_ref: {type: [string, 'null']},
      token_ref: {type: [string, 'null']}, token_header: {type: [string, 'null'], description: "null for the default"},
      framing: {type: [string, 'null'], description: "null for the transport's default"}, id: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, created_by_user_id: {type: [string, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, own_ca: {type: [boolean, 'null']},
      local_allowed: {type: [boolean, 'null']}}}
    token: {type: object, properties: {id: {type: [string, 'null']}, used_count: {type: [integer, 'null']},
      max_uses: {type: [integer, 'null']}, expires_at: {type: [string, 'null'], format: date-time},
      revoked_at: {type: [string, 'null'], format: date-time},
      scope_roles: {type: [array, 'null'], items: {type: string}}, scope_name: {type: [string, 'null']},
      scope_sources: {type: [array, 'null'], items: {type: string}}, auto_approve: {type: [boolean, 'null']},
      client_of: {type: [string, 'null'], description: "The user whose client has joined with this one-time token;
      null for a host's token"}, publish_ssh: {type: [boolean, 'null'], description: "Each admitted host gets an SSH
      resource of its own name"}, labels: {type: [array, 'null'], items: {type: string}, description: "The labels of
      the published resources, as KEY=VALUE"}, provider: {type: [string, 'null'], description: "The provider whose
      OIDC token a host must present; null for a secret token"}, claims: {type: [array, 'null'], items: {type: string},
      description: "The claims that this OIDC token must have, as NAME=VALUE; null for a secret token"},
      unbound: {type: [boolean, 'null'], description: "Also accepts an OIDC token that is not bound to the host's key"},
      created_at: {type: [string, 'null'], format: date-time}, cluster_id: {type: [string, 'null']},
      created_by_user_id: {type: [string, 'null']}, root_fingerprint: {type: [string, 'null']},
      scope: {type: [object, 'null']}, token: {type: [string, 'null'], description: "The token, which is returned
      once, and only if the caller sent no secret_hash"}, addresses: {type: [string, 'null'], description: "The
      authorities, as comma-separated host:port"}, https_addresses: {type: [string, 'null'], description: "The
      authorities' HTTPS listeners, as comma-separated host:port; absent if a joining host can derive them"},
      gate_key: {type: [string, 'null'], description: "The key of the UDP gate in hex, which only the response to the
      creation contains"}, authority_set_pin: {type: [string, 'null'], description: "The authority set as
      epoch.seq.hash; a joining host trusts this set or a later one"}}}
    installer: {type: object, properties: {command: {type: [string, 'null'], description: "The shell command that adds
      a host when RAP_TOKEN=TOKEN precedes it; null if none can be offered"}, unavailable: {type: [string, 'null'],
      description: "Why the command is null, and how to fix that"}, warning: {type: [string, 'null'], description: "Why
      some packages are not offered"}, address: {type: [string, 'null'], description: "The host and port at which new
      hosts reach this authority's HTTPS listener"}, pin: {type: [string, 'null'], description: "The key that the
      listener presents for the name node.rap, as curl --pinnedpubkey takes it"}, source: {type: [string, 'null'],
      description: "Where the packages come from: release or directory"}, packages_url: {type: [string, 'null'],
      description: "The mirror from which hosts download the packages"},
      packages: {type: [array, 'null'], items: {type: object}, description: "The name, system, version and sha256 of
      each package"}}}
    request: {type: object, properties: {node_name: {type: [string, 'null']}, status: {type: string},
      node_fingerprint: {type: string}, source_address: {type: [string, 'null']},
      oidc_identity: {type: [string, 'null'], description: "The pod or subject of the OIDC token that the host
      presented"}, revoked_node_name: {type: [string, 'null'], description: "A revoked node that had the host's OIDC
      subject, so that the request is not approved automatically"},
      warnings: {type: [array, 'null'], items: {type: string}, description: "After an approval, a notice if the
      subject is approved automatically again"}, publish_ssh: {type: [boolean, 'null'], description: "The approval
      creates an SSH resource with the host's name"}, labels: {type: [array, 'null'], items: {type: string},
      description: "The labels of that resource, as KEY=VALUE"},
      created_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      requested_roles: {type: [array, 'null'], items: {type: string}}, cluster_id: {type: [string, 'null']},
      address: {type: [string, 'null']}, join_token_id: {type: [string, 'null']},
      reviewed_by_user_id: {type: [string, 'null']}, approved_node_id: {type: [string, 'null']},
      rejection_reason: {type: [string, 'null']}, reported_capabilities: {type: [array, 'null'], items: {type: string}},
      reported_facts: {type: [object, 'null']}, expires_at: {type: [string, 'null'], format: date-time},
      reviewed_at: {type: [string, 'null'], format: date-time}}}
    node: {type: object, properties: {name: {type: [string, 'null']}, membership_status: {type: string},
      health_status: {type: string}, roles: {type: [array, 'null'], items: {type: string}},
      address: {type: [string, 'null']}, transport: {type: [string, 'null'], description: "udp, or https while the
      node uses the HTTPS fallback; null if it is offline"},
      last_heartbeat_at: {type: [string, 'null'], format: date-time, description: "The time of the last heartbeat;
      null if the current leader has received none, or in a stale read on another authority"},
      id: {type: [string, 'null']}, group_name: {type: [string, 'null']}, identity_state: {type: string},
      agent_version: {type: [string, 'null']}, release: {type: [string, 'null'], description: "The release that the
      node runs; null if its program is not a known release"}, load: {type: [object, 'null'], description: "cpus,
      cpu_percent, memory_bytes, memory_used_bytes, connections, received_bytes_per_second and sent_bytes_per_second
      from the last heartbeat; an unknown value, or an unknown load, is null"}, keyless_ssh: {type: [string, 'null'],
      description: "off, verified, outdated or broken, as last reported; from a node of 0.4.0 also revertible or
      unverified; null if not reported"}, personal_accounts: {type: [string, 'null'], description: "on, off or
      helper_down, and then the host's limits; null if it has never opted in"},
      approved_at: {type: [string, 'null'], format: date-time, description: "When `rap device approve` approved the
      node; null if it is not approved"}, fingerprint: {type: [string, 'null']},
      enrollment_status: {type: [string, 'null']}, certificate_serial: {type: [string, 'null']},
      group_id: {type: [string, 'null']}, capabilities: {type: [array, 'null'], items: {type: string}},
      unverified_capabilities: {type: [array, 'null'], items: {type: string}},
      certificate_not_before: {type: [string, 'null'], format: date-time},
      certificate_not_after: {type: [string, 'null'], format: date-time},
      certificate_expires_at: {type: [string, 'null'], format: date-time},
      joined_at: {type: [string, 'null'], format: date-time}, last_seen_at: {type: [string, 'null'], format: date-time},
      facts: {type: [object, 'null']}, mesh: {type: [object, 'null']}, authority: {type: [boolean, 'null']},
      test_telemetry: {type: [boolean, 'null']}, sole_provider_of: {type: [array, 'null'], items: {type: string},
      description: "For a single node, up to 64 roles and resources that no other active node provides, user logins,
      and the session recordings that it stores"}, warnings: {type: [array, 'null'], items: {type: string},
      description: "After a node is revoked or disabled, the credentials with which it can join again"},
      links: {type: [array, 'null'], items: {type: object}, description: "For a single node, its overlay links from
      its last heartbeat to this leader; this data is not replicated"}}}
    node_count: {type: object, properties: {group_name: {type: [string, 'null'], description: "null for the nodes that
      are in no group"}, nodes: {type: [integer, 'null']}, stale: {type: [integer, 'null']},
      unhealthy: {type: [integer, 'null']}, degraded: {type: [integer, 'null']}}}
    service: {type: object, properties: {service_type: {type: [string, 'null']}, reported_state: {type: string},
      runtime_mode: {type: [string, 'null'], description: "built in, native or container"},
      last_reported_state: {type: [string, 'null'], description: "While the node is offline or has not reported to the
      leader, the last state on record; otherwise null"}, last_reported_at: {type: [string, 'null'], format: date-time,
      description: "The time at which the node reported that state"}, detail: {type: [string, 'null']},
      last_reported_detail: {type: [string, 'null']}, part_of: {type: [string, 'null'], description: "desktop for
      rdp-worker or vnc-worker if the row of that role includes this one; otherwise absent"}}}
    ping: {type: object, properties: {node_id: {type: [string, 'null']}, path: {type: [string, 'null']},
      via: {type: [string, 'null']}, sent: {type: [integer, 'null']}, received: {type: [integer, 'null']},
      rtt_min_us: {type: [integer, 'null']}, rtt_median_us: {type: [integer, 'null']},
      rtt_p99_us: {type: [integer, 'null']}, rtt_max_us: {type: [integer, 'null']}, bytes: {type: [integer, 'null']},
      bytes_per_second: {type: [integer, 'null']}, longest_gap_ms: {type: [integer, 'null']}}}
    node_mesh: {type: object, properties: {node_id: {type: [string, 'null']}, node_name: {type: [string, 'null']},
      overlay: {type: [string, 'null']}, synthetic: {type: [string, 'null']}, kind: {type: [string, 'null']},
      region: {type: [string, 'null']}, bandwidth_mbps: {type: [integer, 'null']}, trust: {type: [integer, 'null']},
      updated_at: {type: [string, 'null'], format: date-time}}}
    heartbeat: {type: object, properties: {received_at: {type: [string, 'null'], format: date-time},
      health: {type: string}, version: {type: [string, 'null']}, config_version: {type: [integer, 'null']},
      observed_at: {type: [string, 'null'], format: date-time}, node_id: {type: [string, 'null']}}}
    requirement: {type: object, properties: {role: {type: [string, 'null']}, required: {type: [boolean, 'null']}}}
    role_kind: {type: object, properties: {role: {type: [string, 'null']}, assigned: {type: [integer, 'null']},
      running: {type: [integer, 'null'], description: "The number of nodes that report the role's service as running"},
      state: {type: string, description: "covered, degraded, gap, unknown or unused"},
      effective: {type: [integer, 'null'], description: "The number of healthy nodes with the role whose service is
      running or unknown"}, degraded: {type: [integer, 'null']}, unknown: {type: [integer, 'null']},
      gap: {type: [boolean, 'null']}, detail: {type: [string, 'null'], description: "The reason that one node does not
      perform the role"}, required: {type: [boolean, 'null']}, purpose: {type: [string, 'null']},
      runs: {type: [string, 'null'], description: "built in, or the recommended form of a workload for the role:
      container or native"}, capability: {type: [string, 'null'], description: "The capability that a node must report"},
      part_of: {type: [string, 'null'], description: "desktop for rdp-worker or vnc-worker if the row of that role
      includes this one; otherwise absent"}}}
    role: {type: object, properties: {node_name: {type: [string, 'null']}, node_id: {type: [string, 'null']},
      role: {type: [string, 'null']}, state: {type: string}, organization_id: {type: [string, 'null']},
      assigned_by_user_id: {type: [string, 'null']}, assigned_at: {type: [string, 'null'], format: date-time},
      status: {type: string}, disabled_reason: {type: [string, 'null'], description: "For a disabled assignment:
      administrator, or unverified if the role waits for verification"}, id: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, policy: {type: [string, 'null']},
      authority_index: {type: [integer, 'null']}, warnings: {type: [array, 'null'], items: {type: string},
      description: "After a change, a notice if a policy owns the node"}, part_of: {type: [string, 'null'],
      description: "desktop for rdp-worker or vnc-worker if the row of that role includes this one; otherwise absent"}}}
    authority: {type: object, properties: {name: {type: [string, 'null']}, node_id: {type: [string, 'null']},
      status: {type: string}, signs: {type: [boolean, 'null']}, leader: {type: [boolean, 'null']},
      in_contact: {type: [boolean, 'null'], description: "Whether the authority answers the leader; null if unknown
      here, as in the first half second of a new leader"}, address: {type: [string, 'null']},
      added_at: {type: [string, 'null'], format: date-time}, cluster_id: {type: [string, 'null']},
      issuer_fingerprint: {type: [string, 'null']}, removed_at: {type: [string, 'null'], format: date-time},
      warnings: {type: [array, 'null'], items: {type: string}, description: "After a removal, the session recordings
      that stay on the authority's disk"}, match_index: {type: [integer, 'null'], description: "The last log index
      that the authority has; null unless the leader answers the request"}}}
    prepared: {type: object, properties: {node_id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']},
      name: {type: [string, 'null']}, address: {type: [string, 'null']}, voters: {type: [integer, 'null']},
      tolerates: {type: [integer, 'null']}, csr: {type: [string, 'null'], description: "The PKCS#10 request, as DER in
      hex"}}}
    leadership: {type: object, properties: {leader: {type: [string, 'null']}, term: {type: [integer, 'null']}}}
    trust: {type: object, properties: {cluster_id: {type: [string, 'null']}, last_phase: {type: [string, 'null']},
      authority_set: {type: [string, 'null']}, authority_set_pin: {type: [string, 'null']},
      authority_set_next: {type: [string, 'null']}, epoch: {type: [integer, 'null']}, seq: {type: [integer, 'null']},
      leaf_life_ms: {type: [integer, 'null']}, nodes_not_under_active_root_count: {type: [integer, 'null']},
      roots: {type: [array, 'null'], items: {type: object}}, issuers: {type: [array, 'null'], items: {type: object}},
      retired_issuers: {type: [array, 'null'], items: {type: string}},
      nodes_not_under_active_root: {type: [array, 'null'], items: {type: string}},
      alarms: {type: [array, 'null'], items: {type: string}}}}
    backup: {type: object, properties: {id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']},
      packed_sha256: {type: [string, 'null']}, state_digest: {type: [string, 'null']},
      audit_head: {type: [string, 'null']}, epoch: {type: [integer, 'null']}, term: {type: [integer, 'null']},
      index: {type: [integer, 'null']}, level: {type: [integer, 'null']}, size_bytes: {type: [integer, 'null']},
      audit_seq: {type: [integer, 'null']}, created_at: {type: [string, 'null'], format: date-time},
      audit_segments: {type: [integer, 'null'], description: "The number of files of archived audit events, which are
      read separately"}}}
    piece: {type: object, properties: {offset: {type: [integer, 'null']}, data: {type: [string, 'null'], description:
      "The bytes, in hex"}}}
    term: {type: object, properties: {epoch: {type: [integer, 'null']}, term: {type: [integer, 'null']},
      leader_name: {type: [string, 'null']}, started_at: {type: [string, 'null'], format: date-time},
      ended_at: {type: [string, 'null'], format: date-time}, cluster_id: {type: [string, 'null']},
      leader_node_id: {type: [string, 'null']}}}
    fault: {type: object, properties: {kind: {type: [string, 'null']},
      node_names: {type: [array, 'null'], items: {type: string}},
      from_names: {type: [array, 'null'], items: {type: string}}, status: {type: string, description: "on, over,
      cleared or failed"}, ends_at: {type: [string, 'null'], format: date-time, description: "The time at which the
      nodes stop the fault, even if no authority is reachable"}, reason: {type: [string, 'null']},
      id: {type: [string, 'null']}, amount: {type: [integer, 'null'], description: "Milliseconds, or parts per
      thousand"}, one_way: {type: [boolean, 'null']}, injected_by: {type: [string, 'null']},
      begins_at: {type: [string, 'null'], format: date-time}, ended_at: {type: [string, 'null'], format: date-time}}}
    permit: {type: object, properties: {allowed: {type: [boolean, 'null']}}}
    cleared: {type: object, properties: {cleared: {type: [integer, 'null']}, not_reached: {type: [string, 'null'],
      description: "The unreachable nodes, on which the fault continues until it expires"}}}
    partition: {type: object, properties: {member_names: {type: [array, 'null'], items: {type: string}, description: "The
      names of the unreachable authorities, or their ids if they have no name"}, status: {type: string},
      has_quorum: {type: [boolean, 'null']}, detected_at: {type: [string, 'null'], format: date-time},
      resolved_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      resolution: {type: [string, 'null']}, reachable: {type: [array, 'null'], items: {type: string}},
      resolved_by: {type: [string, 'null']}, members: {type: [array, 'null'], items: {type: string}, description: "The
      ids of the unreachable authorities"}}}
    plan: {type: object, properties: {cluster_id: {type: [string, 'null']}, node_id: {type: [string, 'null']},
      kind: {type: [string, 'null']}, epoch: {type: [integer, 'null']}, new_epoch: {type: [integer, 'null']},
      base_index: {type: [integer, 'null']}, base_term: {type: [integer, 'null']},
      authorities: {type: [array, 'null'], items: {type: object}},
      reachable: {type: [array, 'null'], items: {type: string}}, statement: {type: [string, 'null'], description: "The
      statement that the owner signs, in hex"}}}
    report: {type: object, properties: {node_name: {type: [string, 'null']}, node_id: {type: [string, 'null']},
      status: {type: string}, from_epoch: {type: [integer, 'null']}, epoch: {type: [integer, 'null'], description: "The
      epoch that fenced the authority"}, rows_total: {type: [integer, 'null']},
      reported_at: {type: [string, 'null'], format: date-time}, common_index: {type: [integer, 'null'], description: "The
      last log entry that both histories share"}, last_index: {type: [integer, 'null']},
      rows_stored: {type: [integer, 'null']}}}
    divergence: {type: object, properties: {log_index: {type: [integer, 'null']}, committed: {type: [boolean, 'null']},
      kind: {type: [string, 'null']}, actor_id: {type: [string, 'null']}, subject_id: {type: [string, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, log_term: {type: [integer, 'null']},
      actor_kind: {type: [string, 'null']}, request_id: {type: [string, 'null']}}}
    split: {type: object, properties: {name: {type: [string, 'null'], description: "The name of the new cluster"},
      status: {type: string}, seed_name: {type: [string, 'null']},
      begun_at: {type: [string, 'null'], format: date-time}, ended_at: {type: [string, 'null'], format: date-time},
      id: {type: [string, 'null']}, new_cluster_id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']},
      seed_node_id: {type: [string, 'null']}, reason: {type: [string, 'null']},
      last_attempt_at: {type: [string, 'null'], format: date-time}, root_pin: {type: [string, 'null'], description: "The
      fingerprint of the new cluster's root"}, members: {type: [array, 'null'], items: {type: string}, description: "The
      names of the leaving nodes"}, staying: {type: [array, 'null'], items: {type: string}, description: "While the
      split is open, the names of the nodes that have not left yet"}, last_attempt: {type: [string, 'null'],
      description: "This authority's answer to the last attempt to finish the open split, if one was made since the
      authority started"}}}
    split_report: {type: object, properties: {cluster_id: {type: [string, 'null']},
      cluster_name: {type: [string, 'null']}, epoch: {type: [integer, 'null']}, voters: {type: [integer, 'null']},
      voters_in_contact: {type: [integer, 'null']}, nodes: {type: [array, 'null'], items: {type: object}},
      roles: {type: [array, 'null'], items: {type: object}}, config_version: {type: [integer, 'null'], description: "The
      version of the configuration that is in force for every node"}, login_nodes: {type: [integer, 'null'],
      description: "The healthy nodes other than the seed that serve the HTTPS API or are a web ingress"},
      admin_name: {type: [string, 'null'], description: "The authority that answered the request"}}}
    mirror: {type: object, properties: {max_lag_ms: {type: [integer, 'null']}, applied_index: {type: [integer, 'null']},
      mirror_index: {type: [integer, 'null']}, lag_ms: {type: [integer, 'null']},
      rows_per_second: {type: [integer, 'null']}, rows: {type: [integer, 'null']},
      transactions: {type: [integer, 'null']}, resyncs: {type: [integer, 'null']}, rebuilds: {type: [integer, 'null']},
      verified_differences: {type: [integer, 'null']}, server_version: {type: [string, 'null']},
      last_error: {type: [string, 'null']}, alarm_detail: {type: [string, 'null']},
      leader_node_id: {type: [string, 'null']}, last_error_at: {type: [string, 'null'], format: date-time},
      alarm_at: {type: [string, 'null'], format: date-time}, verified_at: {type: [string, 'null'], format: date-time},
      mode: {type: [string, 'null'], description: "disabled, async or required"}, state: {type: [string, 'null'],
      description: "disabled, standby, waiting, connecting, checking, following, resyncing, verifying, fenced or
      failed"}, dsn: {type: [string, 'null'], description: "The connection string, which contains no secrets"},
      available: {type: [boolean, 'null'], description: "Whether the cluster accepts security-sensitive requests"},
      reserve_used: {type: [integer, 'null'], description: "The number of requests that revoked access and were
      committed while PostgreSQL lagged too far"}, lag_entries: {type: [integer, 'null'], description: "The lag in log
      entries; -1 while the position of PostgreSQL is unknown"}, alarm: {type: [string, 'null'], description: "ahead,
      diverged, edited or unfit; empty if there is no alarm"}}}
    comparison: {type: object, properties: {index: {type: [integer, 'null']}, mirror_index: {type: [integer, 'null']},
      differences: {type: [integer, 'null']}, preview: {type: [boolean, 'null']},
      tables: {type: [array, 'null'], items: {type: object}}, rows: {type: [array, 'null'], items: {type: object},
      description: "Up to 50 rows that differ"}}}
    mesh: {type: object, properties: {cluster_id: {type: [string, 'null']}, overlay: {type: [boolean, 'null']},
      updated_at: {type: [string, 'null'], format: date-time}, synthetic: {type: [boolean, 'null'], description: "Whether
      nodes answer test traffic"}, cut_off_after_ms: {type: [integer, 'null'], description: "The time after its last
      contact with an authority at which a node stops serving; null means never"}}}
    link: {type: object, properties: {from_node_name: {type: [string, 'null']}, from_node_id: {type: [string, 'null']},
      to_node_name: {type: [string, 'null']}, to_node_id: {type: [string, 'null']}, status: {type: string},
      rtt_us: {type: [integer, 'null']}, loss_permille: {type: [integer, 'null']},
      reported_at: {type: [string, 'null'], format: date-time}, relay: {type: [boolean, 'null']},
      cost_us: {type: [integer, 'null']}}}
    way: {type: object, properties: {from_node_name: {type: [string, 'null']}, from_node_id: {type: [string, 'null']},
      to_node_name: {type: [string, 'null']}, to_node_id: {type: [string, 'null']}, status: {type: string},
      next_hop_name: {type: [string, 'null']}, next_hop_id: {type: [string, 'null']}, hops: {type: [integer, 'null']},
      reported_at: {type: [string, 'null'], format: date-time}, path_kind: {type: [string, 'null']},
      metric_us: {type: [integer, 'null']}, intent_id: {type: [string, 'null']}}}
    intent: {type: object, properties: {name: {type: [string, 'null']}, policy: {type: [string, 'null']},
      from: {type: [string, 'null']}, to: {type: [string, 'null']}, via: {type: [string, 'null']},
      status: {type: string}, qos_class: {type: [string, 'null']}, organization_id: {type: [string, 'null']},
      service_class: {type: [string, 'null']}, created_at: {type: [string, 'null'], format: date-time},
      id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']}, source_kind: {type: [string, 'null']},
      source_ref: {type: [string, 'null']}, destination_kind: {type: [string, 'null']},
      destination_ref: {type: [string, 'null']}, via_kind: {type: [string, 'null']}, via_ref: {type: [string, 'null']},
      updated_at: {type: [string, 'null'], format: date-time}}}
    qos: {type: object, properties: {channel_class: {type: [string, 'null']}, priority: {type: [integer, 'null']},
      floor_permille: {type: [integer, 'null']}, rate: {type: [integer, 'null'], description: "The rate limit in
      kbit/s per next hop"}, limit_kib: {type: [integer, 'null']}, life_ms: {type: [integer, 'null']},
      droppable: {type: [boolean, 'null']}, configured: {type: [boolean, 'null']}}}
    pool: {type: object, properties: {name: {type: [string, 'null']},
      member_names: {type: [array, 'null'], items: {type: string}}, organization_id: {type: [string, 'null']},
      title: {type: [string, 'null'], description: "The name that the members of the organization see"},
      targets: {type: [array, 'null'], items: {type: string}, description: "The address ranges of self-service
      resources; empty if the pool is not delegated"}, created_at: {type: [string, 'null'], format: date-time},
      id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']},
      members: {type: [array, 'null'], items: {type: string}}, warnings: {type: [array, 'null'], items: {type: string},
      description: "After a change of a subnet's routers, the problems that keep joined sites apart"},
      kind: {type: [string, 'null'], description: "After a change of a WireGuard gateway's members, gateway"},
      policy_name: {type: [string, 'null'], description: "The policy that owns the pool (see `rap help apply`); null
      if there is none"}}}
    route: {type: object, properties: {destination: {type: [string, 'null']}, next_hop: {type: [string, 'null']},
      direct: {type: [boolean, 'null'], description: "Whether the next hop is the destination"},
      metric_us: {type: [integer, 'null'], description: "The latency, plus penalties for loss, load and failures"},
      hops: {type: [integer, 'null']}, refusal: {type: [string, 'null']}, seqno: {type: [integer, 'null']},
      selected: {type: [boolean, 'null']}, feasible: {type: [boolean, 'null'], description: "Whether the route cannot
      form a loop (RFC 8966 section 3.5.1)"}, intent: {type: [string, 'null'], description: "The routing intent that
      applies to this path"}, intent_cost_us: {type: [integer, 'null'], description: "The cost that the intent adds
      when this node selects a path"}}}
    route_id: {type: object, properties: {route_id: {type: [string, 'null']},
      expires_at: {type: [string, 'null'], format: date-time, description: "The time at which the route expires unless
      it is used"}}}
    resource: {type: object, properties: {name: {type: [string, 'null']}, protocol: {type: [string, 'null']},
      node_name: {type: [string, 'null']}, egress_pool_name: {type: [string, 'null']},
      target_ref: {type: [string, 'null']}, labels: {type: [array, 'null'], items: {type: string}, description: "The
      labels, as KEY=VALUE"}, published: {type: [boolean, 'null'], description: "A join token published the resource,
      which is deleted with its node"}, health: {type: string, description: "degraded if some serving nodes fail,
      unhealthy if none works, healthy if the health check passes, otherwise unknown"}, status: {type: string,
      description: "offline if no serving node is up, failing if one cannot serve, healthy if the health check passes,
      otherwise online"}, problem: {type: [string, 'null'], description: "A summary of the serving nodes that fail,
      are offline or refuse keyless logins; null if there are none"},
      failing_nodes: {type: [array, 'null'], items: {type: object}, description: "The nodes that cannot serve the
      resource: node_id, node_name, reason and detail"}, offline_nodes: {type: [array, 'null'], items: {type: string},
      description: "The names of the pool's members that are offline"}, health_detail: {type: [string, 'null'],
      description: "The reason that the resource is not healthy"}, health_note: {type: [string, 'null'], description:
      "What a passing health check could not check, or warns about"}, check_interval_ms: {type: [integer, 'null'],
      description: "The interval of the health check; null if the resource has no check"},
      organization_id: {type: [string, 'null'], description: "null if the resource belongs to no organization"},
      created_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, egress_pool_id: {type: [string, 'null']},
      credential_ref: {type: [string, 'null']}, credential_ignored: {type: [boolean, 'null'], description: "A release
      that could not use the credential has stored it; remove it and set it again"},
      local_allowed: {type: [boolean, 'null']}, legacy_rdp_allowed: {type: [boolean, 'null']},
      updated_at: {type: [string, 'null'], format: date-time}, identity: {type: [boolean, 'null'], description: "Requests
      to the web application carry the user's identity"}, tls_verify: {type: [string, 'null'], description: "ca or a
      SHA-256 fingerprint; null if the reverse proxy does not verify the target"},
      sso_callbacks: {type: [string, 'null'], description: "The comma-separated paths that accept a form from another
      site"}, node_id: {type: [string, 'null'], description: "The serving node; if this and egress_pool_id are both
      null, no node serves the resource"}, self_service: {type: [boolean, 'null'], description: "An organization
      administrator created the resource and can change it"}, record: {type: [string, 'null'], description: "try or
      must if the sessions of all users are recorded, otherwise null"}, purpose: {type: [string, 'null'], description:
      "A one-line description"}, policy_name: {type: [string, 'null'], description: "The policy that owns the resource
      (see `rap help apply`); null if there is none"}, warnings: {type: [array, 'null'], items: {type: string},
      description: "After a change, a notice if a policy owns the resource"}}}
    jwks: {type: object, properties: {keys: {type: [array, 'null'], items: {type: object}, description: "A JSON Web
      Key (RFC 7517) for each serving node"}}}
    user: {type: object, properties: {login: {type: [string, 'null']}, display_name: {type: [string, 'null'],
      description: "As the identity provider reported it at the last login or renewal"}, state: {type: string,
      description: "As status, but invited if the user has an invite code and no device, MFA factor or SSO account"},
      status: {type: [string, 'null']}, roles: {type: [array, 'null'], items: {type: string}},
      reviewer: {type: [boolean, 'null'], description: "Whether a team of the user reviews the access requests of a
      grant"}, factor: {type: [string, 'null'], description: "passkey, password, both separated by a comma, provider
      or service-account; null if the user has none"}, devices: {type: [array, 'null'], items: {type: string}},
      team_names: {type: [array, 'null'], items: {type: string}},
      resources: {type: [array, 'null'], items: {type: string}, description: "The targets of the user's own grants; at
      most 1,024"}, team_resources: {type: [array, 'null'], items: {type: string}, description: "The targets of the
      grants of the user's teams; at most 100"}, last_login_at: {type: [string, 'null'], format: date-time,
      description: "The latest login among the user's listed devices; null if none is listed"},
      created_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, created_by_user_id: {type: [string, 'null']},
      updated_at: {type: [string, 'null'], format: date-time}, email: {type: [string, 'null'], description: "As the
      identity provider reported it at the last login or renewal"},
      linked_accounts: {type: [array, 'null'], items: {type: string}, description: "The identity provider accounts
      that also log in as this user, as PROVIDER:SUBJECT"},
      former_accounts: {type: [array, 'null'], items: {type: string}, description: "The unlinked accounts, which
      cannot log in as this user, but whose SCIM deactivation disables the user"},
      disabled_by: {type: [string, 'null'], description: "scim, administrator, or both separated by a comma; null if
      active"}, scim_state: {type: [string, 'null'], description: "deactivated, or reactivated until the user's next
      SSO login; otherwise null"}, unix_account: {type: [string, 'null'], description: "The personal account that +me
      opens; null before the first login with +me"}, unix_uid: {type: [integer, 'null'], description: "The UID of that
      account"}, policy_name: {type: [string, 'null'], description: "The policy that owns the user (see `rap help
      apply`); null if there is none"}, warnings: {type: [array, 'null'], items: {type: string}, description: "After a
      change, notices about the user's policy and SSO account"}}}
    team: {type: object, properties: {name: {type: [string, 'null']}, members_count: {type: [integer, 'null']},
      resources: {type: [array, 'null'], items: {type: string}, description: "The targets of the team's grants; at
      most 1,024"}, created_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      fed_by: {type: [string, 'null'], description: "The identity provider group that supplies the members, as
      PROVIDER:GROUP"}, notify: {type: [string, 'null'], description: "Where the access requests that the team reviews
      are sent"}, cluster_id: {type: [string, 'null']}, created_by_user_id: {type: [string, 'null']},
      member_names: {type: [array, 'null'], items: {type: string}, description: "For a single team, the names of its
      members"}, policy_name: {type: [string, 'null'], description: "The policy that owns the team (see `rap help
      apply`); null if there is none"}, warnings: {type: [array, 'null'], items: {type: string}, description: "After a
      change, notices about its policy, its ended exports or a new member's account"}}}
    idp: {type: object, properties: {name: {type: [string, 'null']}, type: {type: [string, 'null']},
      issuer: {type: [string, 'null']}, client_id: {type: [string, 'null']},
      group_names: {type: [array, 'null'], items: {type: string}, description: "The teams whose members come from this
      provider"}, people_count: {type: [integer, 'null']}, created_at: {type: [string, 'null'], format: date-time},
      id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']}, created_by_user_id: {type: [string, 'null']},
      removed_names: {type: [array, 'null'], items: {type: string}, description: "The removed users, who cannot log in
      again"}, own_ca: {type: [boolean, 'null']}, local_allowed: {type: [boolean, 'null']},
      scopes: {type: [string, 'null'], description: "The scopes, separated by spaces; null if the provider's discovery
      document decides"}, groups_claim: {type: [string, 'null']}, username_claim: {type: [string, 'null']},
      auth_params: {type: [string, 'null']}, sign_in_url: {type: [string, 'null'], description: "The provider's login
      URL; null until a quorum of authorities has seen it"}, scim: {type: [string, 'null'], description: "on or off;
      null if SCIM was never on, and then the next fields are null too"},
      scim_request_at: {type: [string, 'null'], format: date-time, description: "The last request with the right
      token, to within a minute"}, scim_rejected_at: {type: [string, 'null'], format: date-time},
      scim_rejected_cause: {type: [string, 'null']}, scim_users_count: {type: [integer, 'null']},
      scim_groups_count: {type: [integer, 'null']}, scim_blocked_count: {type: [integer, 'null'], description: "The
      accounts that are deactivated or deleted"}, scim_unmatched_count: {type: [integer, 'null'], description: "The
      active users whose account matches no externalId, so that SCIM cannot deactivate them; only in idp.show"},
      scim_unmatched_users: {type: [array, 'null'], items: {type: string}, description: "The first 100 of them"},
      scim_waiting_users: {type: [array, 'null'], items: {type: string}, description: "The first 100 of them whose
      Entra object id is unknown until their next login or renewal"}, scim_outside_count: {type: [integer, 'null'],
      description: "The active users without an account at any provider with SCIM, except service accounts and the
      users of peers; only in idp.show"}, scim_outside_users: {type: [array, 'null'], items: {type: string},
      description: "The first 100 of them"}, scim_unmatched_teams: {type: [array, 'null'], items: {type: string},
      description: "The mapped teams whose group is not in the directory"}}}
    idp_secret: {type: object, properties: {node_name: {type: [string, 'null'], description: "The authority that
      stored or removed the secret"}, stored: {type: [boolean, 'null']}}}
    idp_trial: {type: object, properties: {id_token: {type: [string, 'null']}, error: {type: [string, 'null'],
      description: "Why the provider issued no ID token"}, has_refresh_token: {type: [boolean, 'null']},
      groups_in_userinfo: {type: [boolean, 'null'], description: "Whether the UserInfo endpoint lists groups"}}}
    idp_key: {type: object, properties: {kid: {type: [string, 'null']},
      node_names: {type: [array, 'null'], items: {type: string}}, seen_at: {type: [string, 'null'], format: date-time},
      state: {type: string}, public_key: {type: [string, 'null'], description: "The key, as DER in hex"}}}
    idp_unblocked: {type: object, properties: {id: {type: [string, 'null']}, name: {type: [string, 'null']},
      accounts_count: {type: [integer, 'null'], description: "The accounts that can log in again"}}}
    peer: {type: object, properties: {name: {type: [string, 'null']}, side: {type: [string, 'null'], description: "home
      if this cluster exports its users to the peer, host if it has guests"}, users_count: {type: [integer, 'null']},
      team_names: {type: [array, 'null'], items: {type: string}},
      synced_at: {type: [string, 'null'], format: date-time}, expires_at: {type: [string, 'null'], format: date-time},
      state: {type: string, description: "offered, pending, active, unreachable, broken, stale, expired or ended"},
      url: {type: [string, 'null']}, detail: {type: [string, 'null'], description: "The cause of the last failure"},
      omitted_count: {type: [integer, 'null'], description: "The number of users that the home cluster omits because
      of a limit"}, omitted_devices_count: {type: [integer, 'null'], description: "The number of devices of exported
      users that it omits because of a limit"}, omitted_names: {type: [array, 'null'], items: {type: string},
      description: "The first 20 users that are omitted or have an omitted device"},
      announced_addresses: {type: [string, 'null'], description: "The API addresses of the peer's authorities,
      separated by commas"}, id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']},
      peer_cluster_id: {type: [string, 'null']}, role: {type: [string, 'null']},
      created_by_user_id: {type: [string, 'null']}, created_at: {type: [string, 'null'], format: date-time},
      stale_at: {type: [string, 'null'], format: date-time, description: "When the guests lose access unless the host
      reaches the home cluster"}, root_records_behind: {type: [integer, 'null'], description: "The number of this home
      cluster's root CA changes that the host lacks"}}}
    peer_offer: {type: object, properties: {id: {type: [string, 'null']}, name: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, expires_at: {type: [string, 'null'], format: date-time},
      root: {type: [string, 'null'], description: "The home cluster's root certificate and authority set, in hex"},
      authority_set: {type: [string, 'null'], description: "The home cluster's root certificate and authority set, in
      hex"}, trust_seq: {type: [integer, 'null']}}}
    peer_poll: {type: object, properties: {sealed: {type: [string, 'null'], description: "The response, encrypted for
      the caller's node key, in Base64url"}}}
    person: {type: object, properties: {login: {type: [string, 'null']}, device: {type: [string, 'null']},
      roles: {type: [array, 'null'], items: {type: string}, description: "The user's roles; a role in an organization
      has the form ROLE@ORGANIZATION"}, local_admin: {type: [string, 'null'], description: "The cluster's local_admin
      setting"}, device_id: {type: [string, 'null']}, needs_code: {type: [boolean, 'null']},
      login_expires_at: {type: [string, 'null'], format: date-time, description: "When the login of this device
      expires; null if it does not"}, can: {type: [array, 'null'], items: {type: string}, description: "The methods
      that the user may call"}, resources: {type: [array, 'null'], items: {type: object}, description: "The user's
      resources, each with a verdict (allow, request or deny); up to 2,000 per page"},
      confirm_device_id: {type: [string, 'null'], description: "Present if a resource has `confirmations`: the
      arguments of access.confirm"}, confirm_node_id: {type: [string, 'null'], description: "Present if a resource has
      `confirmations`: the arguments of access.confirm"}, resources_cursor: {type: [string, 'null'], description: "Present
      if more resources follow: the parameter for the next page"},
      api_addresses: {type: [array, 'null'], items: {type: string}, description: "The addresses, as HOST:PORT, at
      which the authorities serve the API"}, api_single_authority: {type: [boolean, 'null'], description: "Whether the
      cluster has several authorities and only one serves the API"},
      peers: {type: [array, 'null'], items: {type: object}, description: "The clusters to which the user is exported:
      name, state, url, cluster_id and root"}, page: {type: [string, 'null'], description: "The URL of the web console
      at the web ingress or node that was asked; absent if it has none"}, pages: {type: [string, 'null'], description:
      "Through a web ingress, the domain of the web applications, such as apps.example.com"}}}
    login: {type: object, properties: {chain: {type: [string, 'null'], description: "The certificates, in PEM format"},
      cluster_id: {type: [string, 'null']}, cluster_name: {type: [string, 'null']}, root: {type: [string, 'null']},
      proof: {type: [string, 'null']}}}
    device: {type: object, properties: {login: {type: [string, 'null']}, name: {type: [string, 'null']},
      kind: {type: [string, 'null'], description: "client or wireguard"}, node_name: {type: [string, 'null'],
      description: "The node of the login, or the gateway of a WireGuard device"}, exit_name: {type: [string, 'null'],
      description: "The exit node of a WireGuard device"},
      last_handshake_at: {type: [string, 'null'], format: date-time}, last_endpoint: {type: [string, 'null'],
      description: "The last address of a WireGuard device"}, trust_state: {type: string},
      client_node_name: {type: [string, 'null'], description: "The node through which this login connects from its
      computer"}, approved_at: {type: [string, 'null'], format: date-time, description: "When an administrator
      approved the client node; null if it is not approved"}, created_at: {type: [string, 'null'], format: date-time},
      expires_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, user_id: {type: [string, 'null']}, node_id: {type: [string, 'null']},
      public_key: {type: [string, 'null']}, revoked_at: {type: [string, 'null'], format: date-time},
      warnings: {type: [array, 'null'], items: {type: string}, description: "After a revocation, the related
      credentials that ended or are still valid"}}}
    providers: {type: object, properties: {page: {type: [string, 'null'], description: "The URL of the web console,
      which is the redirect URI"}, providers: {type: [array, 'null'], items: {type: object}, description: "For each
      provider: name, type, client_id, sign_in_url and, if it has one, sign_out_url"},
      unseen_names: {type: [array, 'null'], items: {type: string}, description: "The providers that a quorum of
      authorities has not reached yet"}}}
    id_token: {type: object, properties: {id_token: {type: [string, 'null']}}}
    login_status: {type: object, properties: {state: {type: [string, 'null'], description: "pending, approved, denied,
      canceled or expired"}, id: {type: [string, 'null'], description: "After an approval, as in the device"},
      login: {type: [string, 'null'], description: "After an approval, as in the device"},
      name: {type: [string, 'null'], description: "After an approval, as in the device"},
      expires_at: {type: [string, 'null'], format: date-time}, proof: {type: [string, 'null'], description: "The proof
      of the approval"}}}
    login_request: {type: object, properties: {public_key: {type: [string, 'null']}, tag: {type: [string, 'null']},
      root: {type: [string, 'null']}, name: {type: [string, 'null']}, system: {type: [string, 'null']},
      for_ms: {type: [integer, 'null'], description: "The requested lifetime, or 0"}, address: {type: [string, 'null'],
      description: "The address from which the device asks"}, caller_address: {type: [string, 'null'], description: "The
      address from which this call came"}}}
    device_approval: {type: object, properties: {name: {type: [string, 'null']},
      approved_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']}}}
    wireguard_device: {type: object, properties: {name: {type: [string, 'null']},
      gateway_name: {type: [string, 'null']}, exit_name: {type: [string, 'null']}, exit_state: {type: string,
      description: "granted, not granted, disabled or deleted; null without an exit node"}, state: {type: string,
      description: "active, expired, suspended (the gateway is disabled, lacks its role or is too old for the exit
      node) or revoked"}, expires_at: {type: [string, 'null'], format: date-time},
      last_handshake_at: {type: [string, 'null'], format: date-time}, last_endpoint: {type: [string, 'null']},
      id: {type: [string, 'null']}, created_at: {type: [string, 'null'], format: date-time},
      mtu: {type: [integer, 'null']}, login: {type: [string, 'null']}, public_key: {type: [string, 'null']},
      gateway_id: {type: [string, 'null']}, endpoint: {type: [string, 'null']},
      gateway_public_key: {type: [string, 'null']}, address: {type: [string, 'null']}, dns: {type: [string, 'null']},
      address6: {type: [string, 'null'], description: "With an exit node: the address from which the gateway refuses
      IPv6"}, dns_search: {type: [array, 'null'], items: {type: string}, description: "The search domains of the
      subnets that are granted now"}, allowed_ips: {type: [array, 'null'], items: {type: string}, description: "The
      gateway's networks and the subnets that are granted now, without the gateway's endpoint; with an exit node, all
      addresses"}}}
    wireguard_gateway: {type: object, properties: {name: {type: [string, 'null']}, endpoint: {type: [string, 'null']},
      health: {type: string}, members: {type: [array, 'null'], items: {type: string}, description: "The nodes of the
      gateway"}, serving: {type: [array, 'null'], items: {type: string}, description: "The members that are online and
      report a running gateway"}, problems: {type: [array, 'null'], items: {type: string}, description: "Why a node
      does not serve, and other gateways with the same key"},
      exit_nodes: {type: [array, 'null'], items: {type: string}, description: "The exit nodes that the caller can
      select for a device on this gateway"}, id: {type: [string, 'null']}, public_key: {type: [string, 'null']}}}
    robot: {type: object, properties: {id: {type: [string, 'null']}, provider: {type: [string, 'null']},
      claims: {type: [array, 'null'], items: {type: string}, description: "The conditions on the token, as NAME=VALUE"},
      last_used_at: {type: [string, 'null'], format: date-time}, last_job: {type: [string, 'null'], description: "The
      repository and run of the last login"}, expires_at: {type: [string, 'null'], format: date-time},
      user_id: {type: [string, 'null']}, login: {type: [string, 'null']}, idp_id: {type: [string, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, unbound: {type: [boolean, 'null'], description: "Whether
      the rule also accepts a token that is not bound to the job's device key"}, audience: {type: [string, 'null'],
      description: "The audience of an unbound token; null if the rule accepts none"},
      max_login_ms: {type: [integer, 'null'], description: "The longest lifetime of a job's login"},
      root_id: {type: [string, 'null'], description: "The fingerprint of the root certificate. RAP_KEY is
      https://HOST:PORT/#rule=ID.ROOT_ID"}}}
    computer: {type: object, properties: {id: {type: [string, 'null']}, cluster_id: {type: [string, 'null'],
      description: "A part of the join token other than the secret"}, root_fingerprint: {type: [string, 'null'],
      description: "A part of the join token other than the secret"}, addresses: {type: [string, 'null'], description:
      "A part of the join token other than the secret"}, authority_set_pin: {type: [string, 'null'], description: "A
      part of the join token other than the secret"}, gate_key: {type: [string, 'null'], description: "A part of the
      join token other than the secret"}, certificate: {type: [string, 'null'], description: "For an approved node
      that is kept, its current chain, in hex"}, issuer_certificate: {type: [string, 'null'], description: "For an
      approved node that is kept, its current chain, in hex"}}}
    factor: {type: object, properties: {kind: {type: [string, 'null']}, name: {type: [string, 'null']},
      site: {type: [string, 'null']}, has_totp: {type: [boolean, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      credential_id: {type: [string, 'null']}}}
    codes: {type: object, properties: {count: {type: [integer, 'null']}}}
    grant: {type: object, properties: {name: {type: [string, 'null']}, subject_name: {type: [string, 'null']},
      subject_kind: {type: [string, 'null']}, resource_name: {type: [string, 'null'], description: "The name of the
      resource, or the wildcard and labels that select resources"}, protocols: {type: [string, 'null'], description: "The
      protocols that the grant covers, or any, or unrestricted; null if its account options decide"},
      ssh_logins: {type: [string, 'null'], description: "The Unix accounts for keyless SSH; null selects the default.
      Without db_roles and kube_groups, also the roles and groups"}, db_roles: {type: [string, 'null'], description: "The
      database roles, or none; null if the option is not set"}, kube_groups: {type: [string, 'null'], description: "The
      Kubernetes groups, or none; null if the option is not set"}, record: {type: [string, 'null'], description: "try
      or must if sessions are recorded, otherwise null"}, approval: {type: [boolean, 'null']},
      expires_at: {type: [string, 'null'], format: date-time}, hours: {type: [string, 'null']},
      max_session: {type: [string, 'null'], description: "max_session_ms as a duration, such as 2h; null without a
      limit"}, confirm: {type: [string, 'null'], description: "confirm_ms as a duration, such as 15m; null if the
      grant requires no confirmation"}, devices: {type: [string, 'null'], description: "approved if only approved
      devices can use the grant, otherwise null"}, confirm_ms: {type: [integer, 'null'], description: "How long after
      a confirmation new connections can start; null without --confirm"}, access_rules: {type: [string, 'null'],
      description: "The access rules for a subnet, separated by spaces; null allows all of it"},
      id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']}, subject_id: {type: [string, 'null']},
      resource_id: {type: [string, 'null']}, protocol: {type: [string, 'null']},
      organization_id: {type: [string, 'null']}, created_by_user_id: {type: [string, 'null']},
      warnings: {type: [array, 'null'], items: {type: string}, description: "After a change, notices such as the SSO
      account of the user, or a grant that defeats --confirm or --devices"}, reviewers: {type: [string, 'null'],
      description: "The team that reviews access requests under this grant"}, pattern: {type: [string, 'null'],
      description: "The wildcard that the name of a resource must match; null for one resource"},
      labels: {type: [array, 'null'], items: {type: string}, description: "The labels that a resource must have, as
      KEY=VALUE"}, parent_grant_id: {type: [string, 'null'], description: "For a temporary grant, the grant under
      which it was requested"}, max_session_ms: {type: [integer, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, clipboard: {type: [string, 'null'], description: "The
      clipboard restriction of browser desktops: in, out or none; null allows both directions"},
      wireguard: {type: [string, 'null'], description: "deny if WireGuard devices cannot use the grant, otherwise null"},
      ssh_only: {type: [string, 'null'], description: "The options that date from release 0.2.0 or earlier, and do not
      apply to databases and Kubernetes until they are set again: login, record or login,record; otherwise null"},
      superuser_role: {type: [boolean, 'null'], description: "Whether root or postgres in the ssh_logins of a wildcard
      or label grant is also a role and a group, as in release 0.3.0"}, unreviewed: {type: [boolean, 'null'],
      description: "Whether the upgrade from release 0.4.0 or earlier has set protocols, and no administrator has set
      them since"}, policy_name: {type: [string, 'null'], description: "The policy that owns the grant (see `rap help
      apply`); null if there is none"}}}
    who: {type: object, properties: {login: {type: [string, 'null']}, team_name: {type: [string, 'null']},
      resource_name: {type: [string, 'null']}, applies: {type: [boolean, 'null'], description: "Whether the grant
      gives access now, without a request"}, state: {type: [string, 'null'], description: "Why the grant applies or
      not, such as chosen, outside_hours or user_disabled"}, ssh_logins: {type: [string, 'null']},
      expires_at: {type: [string, 'null'], format: date-time}, hours: {type: [string, 'null']},
      record: {type: [string, 'null']}, approval: {type: [boolean, 'null']}, access_rules: {type: [string, 'null']},
      confirm: {type: [string, 'null']}, devices: {type: [string, 'null']}, confirm_ms: {type: [integer, 'null']},
      wireguard: {type: [string, 'null'], description: "deny if WireGuard devices cannot use the grant, otherwise null"},
      grant_id: {type: [string, 'null']}, db_roles: {type: [string, 'null'], description: "The names in ssh_logins, if
      the resource is of this kind"}, kube_groups: {type: [string, 'null'], description: "The names in ssh_logins, if
      the resource is of this kind"}, user_id: {type: [string, 'null']}, resource_id: {type: [string, 'null']},
      subject_kind: {type: [string, 'null']}, status: {type: [string, 'null']},
      max_session_ms: {type: [integer, 'null']}}}
    user_access: {type: object, properties: {resource_name: {type: [string, 'null']},
      organization_id: {type: [string, 'null']}, protocol: {type: [string, 'null']}, applies: {type: [boolean, 'null'],
      description: "Whether the grant gives access now, without a request"}, state: {type: [string, 'null'],
      description: "Why the grant applies or not, such as chosen, outside_hours or user_disabled"},
      source: {type: [string, 'null'], description: "user, team, or request for an approved access request"},
      team_name: {type: [string, 'null']}, selected_by: {type: [string, 'null'], description: "The grant's wildcard
      and labels; null if it names the resource"}, ssh_logins: {type: [string, 'null'], description: "The Unix
      accounts, Kubernetes groups or database roles, or none; null if the resource has no such names"},
      record: {type: [string, 'null']}, approval: {type: [boolean, 'null']},
      expires_at: {type: [string, 'null'], format: date-time}, hours: {type: [string, 'null']},
      max_session: {type: [string, 'null']}, access_rules: {type: [string, 'null']}, confirm: {type: [string, 'null']},
      devices: {type: [string, 'null']}, confirm_ms: {type: [integer, 'null']}, wireguard: {type: [string, 'null'],
      description: "deny if WireGuard devices cannot use the grant, otherwise null"},
      grant_name: {type: [string, 'null']}, grant_id: {type: [string, 'null']}, user_id: {type: [string, 'null']},
      resource_id: {type: [string, 'null']}, db_roles: {type: [string, 'null'], description: "The names in ssh_logins,
      if the resource is of this kind"}, kube_groups: {type: [string, 'null'], description: "The names in ssh_logins,
      if the resource is of this kind"}, position: {type: [string, 'null'], description: "The cursor that continues
      after this row"}, max_session_ms: {type: [integer, 'null']}}}
    policy: {type: object, properties: {revision: {type: [integer, 'null'], description: "The number of commands that
      have changed the objects of a policy"}, has_desktop_role: {type: [boolean, 'null'], description: "True if the
      node role desktop can replace rdp-worker and vnc-worker; otherwise absent"}, has_steps: {type: [boolean, 'null'],
      description: "True if the cluster can apply a plan in several steps; otherwise absent"},
      next_cursor: {type: [string, 'null'], description: "The cursor of the next page; absent on the last one"},
      objects: {type: [array, 'null'], items: {type: object}, description: "Each has kind, name, id and settings. An
      object that a policy owns also has policy_name and applied, the digest of its settings at the last apply. A user
      whom a policy has released has former_policy_name and former_teams. A user whom an SSO login or an organization
      created has origin, a description, and an SSO user has sso_accounts. The flags deleted, implicit, external,
      name_reused, superuser_role and unreviewed appear when they are true"}}}
    policy_upload: {type: object, properties: {received: {type: [integer, 'null'], description: "The number of bytes
      of the plan that the leader has"}}}
    policy_preview: {type: object, properties: {audit_events: {type: [integer, 'null']},
      closed_sessions: {type: [integer, 'null']}, refusal: {type: [object, 'null'], description: "The first change
      that would be refused: change (its index), kind, name, code, reason and detail"},
      access_changes: {type: [array, 'null'], items: {type: object}, description: "Each has resource, users, teams,
      nodes, before, after, changed_settings and closed_sessions"}, access_changes_complete: {type: [boolean, 'null'],
      description: "false if the plan changes more access than a preview lists"},
      not_restorable: {type: [array, 'null'], items: {type: string}, description: "What the plan removes although
      applying the earlier files cannot restore it"}, warnings: {type: [array, 'null'], items: {type: string},
      description: "Grants that defeat another's confirm or devices, and nodes that cannot enforce confirm"},
      failed_tests: {type: [array, 'null'], items: {type: object}, description: "Each has test (its index), actual
      (allow, request, deny or invalid) and detail"}}}
    policy_result: {type: object, properties: {policy_name: {type: [string, 'null']}, sha256: {type: [string, 'null']},
      revision: {type: [integer, 'null']}, changes: {type: [integer, 'null']}}}
    batch: {type: object, properties: {results: {type: [array, 'null'], items: {type: object}, description: "The
      answer of each request, in order"}, warnings: {type: [array, 'null'], items: {type: string}}}}
    access: {type: object, properties: {id: {type: [string, 'null']}, login: {type: [string, 'null']},
      resource_name: {type: [string, 'null']}, account: {type: [string, 'null'], description: "The Unix accounts,
      Kubernetes groups or database roles, separated by commas; null if there are none"},
      duration: {type: [string, 'null'], description: "duration_ms as text, such as 90m"},
      reason: {type: [string, 'null'], description: "The requester's reason; null if a connection attempt created the
      request"}, status: {type: string, description: "pending, approved, denied, cancelled, expired or revoked"},
      reviewers: {type: [string, 'null'], description: "The teams that review the request, separated by commas; null
      if only administrators do"}, created_at: {type: [string, 'null'], format: date-time},
      expires_at: {type: [string, 'null'], format: date-time, description: "The end of a pending request, or of the
      approved access"}, approved_by: {type: [string, 'null']}, ended_by: {type: [string, 'null']},
      end_reason: {type: [string, 'null'], description: "The reason that ended_by gave, or the cause if no user ended
      the request"}, organization_id: {type: [string, 'null']}, resource_id: {type: [string, 'null']},
      grant_id: {type: [string, 'null']}, duration_ms: {type: [integer, 'null']},
      approved_at: {type: [string, 'null'], format: date-time}, ended_at: {type: [string, 'null'], format: date-time},
      lease_id: {type: [string, 'null'], description: "If a connection attempt created the request, the only lease
      that an approval activates"}, relation: {type: [string, 'null'], description: "The caller's relation to the
      request: requester, reviewer, administrator, organization_admin or auditor"}, protocol: {type: [string, 'null'],
      description: "In access.list and access.show, the resource's current protocol"}}}
    eligible: {type: object, properties: {resource_name: {type: [string, 'null']}, protocol: {type: [string, 'null']},
      accounts: {type: [string, 'null'], description: "The Unix accounts, Kubernetes groups or database roles that can
      be requested, separated by commas"}, max_duration: {type: [string, 'null']}, reviewers: {type: [string, 'null']},
      hours: {type: [string, 'null']}, organization_id: {type: [string, 'null']}, resource_id: {type: [string, 'null']},
      grant_id: {type: [string, 'null']}, max_duration_ms: {type: [integer, 'null']}}}
    explanation: {type: object, properties: {verdict: {type: [string, 'null'], description: "allow, request or deny"},
      reason: {type: [string, 'null'], description: "granted, no_grant, no_account, user_disabled, or the state of the
      first grant, such as outside_hours"}, detail: {type: [string, 'null'], description: "The reason as a sentence"},
      resource_verdict: {type: [string, 'null'], description: "The verdict for a connection to the resource, whatever
      the account"}, login: {type: [string, 'null']}, resource: {type: [string, 'null']},
      account: {type: [string, 'null']}, unix_account: {type: [string, 'null'], description: "Only with a name such as
      +me: the personal account that the user has or would get"}, unix_uid: {type: [integer, 'null'], description: "The
      UID of that account, once it is assigned"}, resource_id: {type: [string, 'null'], description: "null if a user
      without a role has no grant for the resource, or it does not exist"}, accounts: {type: [string, 'null'],
      description: "The Unix accounts, Kubernetes groups or database roles that need no request, separated by commas"},
      at: {type: [string, 'null'], format: date-time, description: "The time to which the answer applies"},
      until: {type: [string, 'null'], format: date-time, description: "With allow, the access lasts at least until
      this time; null if it has no end"}, grants: {type: [array, 'null'], items: {type: object}, description: "Up to
      100 grants that cover the resource, the decisive one first: id, name, state, detail, source, source_name,
      selected_by, accounts, access_rules, hours, expires_at, max_session, record, clipboard, wireguard, reviewers,
      devices and, with that term, confirm_ms"}, confirmations: {type: [array, 'null'], items: {type: object},
      description: "Only with --confirm: up to 16 grants that a confirmation opens, each with grant_id, accounts,
      confirm_ms and, while its window is open, confirmed_until"}, confirm_device_id: {type: [string, 'null'],
      description: "With confirmations for your own access: the arguments of access.confirm"},
      confirm_node_id: {type: [string, 'null'], description: "With confirmations for your own access: the arguments of
      access.confirm"}, grant_count: {type: [integer, 'null'], description: "The number of all grants that cover the
      resource"}, near_misses: {type: [array, 'null'], items: {type: object}, description: "With a cluster-wide role,
      the grants that would cover the resource after a change: reason (not_in_team, not_in_provider_group,
      label_mismatch, not_covered or grant_expired), detail, team, labels and accounts"},
      obstacles: {type: [array, 'null'], items: {type: object}, description: "The known problems that can refuse an
      allowed connection: reason, detail, node and command"}, connection: {type: [string, 'null'], description: "Whether
      a connection works apart from the grants: works, fails, partial if some accounts or uses fail, or not_checked"},
      checks: {type: [array, 'null'], items: {type: object}, description: "The steps of a connection, as the serving
      node has tried them: step (target, keyless_ssh, account, secret or login), result (passed, failed, warning or
      not_checked), reason, account, detail, fix, node, node_command and credential_file. A step that fails is also an
      obstacle"}, last_refusal: {type: [object, 'null'], description: "The user's last refused connection to the
      resource, unless a later one succeeded: at, reason, detail, account, and outdated, which is true if the grants
      or the resource have changed since then"}, devices: {type: [array, 'null'], items: {type: object}, description:
      "The user's devices that have another verdict or no keyless SSH: name, verdict, reason, detail and accounts"},
      commands: {type: [array, 'null'], items: {type: object}, description: "The commands that change the verdict, in
      order: command, run_by (user, approver or administrator), alternative, which is true if the command can replace
      the previous one, action (enable_user, request_access, approve_request, confirm_access, approve_device,
      extend_grant, create_grant or join_team), and object, which identifies the request, grant, node or team"}}}
    confirmation: {type: object, properties: {device_id: {type: [string, 'null']},
      device_name: {type: [string, 'null']}, entry_node_id: {type: [string, 'null']},
      entry_node_name: {type: [string, 'null'], description: "The name of the node, or browser"},
      until: {type: [string, 'null'], format: date-time, description: "The earliest end of these grants' windows"}}}
    confirmations: {type: object, properties: {grants: {type: [array, 'null'], items: {type: object}, description: "Up
      to 1,000 of the caller's grants that require a confirmation: id, name, target, accounts, db_roles, kube_groups,
      confirm_ms, resource_count, and resources, which has up to 20 names"},
      devices: {type: [array, 'null'], items: {type: object}, description: "The caller's devices: id, name, copied_at,
      entry_node_id, and entry_node_name, which is null for a browser"}, console_address: {type: [string, 'null'],
      description: "The HOST:PORT at which an authority serves the web console; empty if none does"},
      windows: {type: [array, 'null'], items: {type: object}, description: "The open windows: device_id,
      entry_node_id, grant_id, confirmed_at and ends_at"}}}
    lease: {type: object, properties: {login: {type: [string, 'null']}, resource_name: {type: [string, 'null']},
      entry_node_name: {type: [string, 'null']}, account: {type: [string, 'null'], description: "For a pending lease,
      the Unix accounts, Kubernetes groups or database roles that an approval opens"},
      duration: {type: [string, 'null'], description: "For a pending lease, how long an approval lasts, such as 8h"},
      status: {type: string}, expires_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, user_id: {type: [string, 'null']}, device_id: {type: [string, 'null']},
      device_name: {type: [string, 'null']}, resource_id: {type: [string, 'null']},
      organization_id: {type: [string, 'null']}, service_class: {type: [string, 'null']},
      entry_node_id: {type: [string, 'null']}, grant_id: {type: [string, 'null']},
      approved_by_user_id: {type: [string, 'null']}, issued_at: {type: [string, 'null'], format: date-time},
      stream_path: {type: [string, 'null'], description: "For a browser desktop, describes the stream of frame
      batches; otherwise null"}, stream_media_type: {type: [string, 'null'], description: "For a browser desktop,
      describes the stream of frame batches; otherwise null"}}}
    session: {type: object, properties: {login: {type: [string, 'null']}, resource_name: {type: [string, 'null']},
      account_summary: {type: [string, 'null'], description: "For display: account, or else account_claimed followed
      by (claimed)"}, entry_node_name: {type: [string, 'null']}, opened_at: {type: [string, 'null'], format: date-time},
      closed_at: {type: [string, 'null'], format: date-time}, outcome: {type: [string, 'null'], description: "open;
      closed, by the client or the service; empty, if it carried nothing; failed, if no connection or login succeeded;
      or interrupted, for example by a revocation"}, reason: {type: [string, 'null']}, id: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, user_id: {type: [string, 'null']}, device_name: {type: [string, 'null']},
      resource_id: {type: [string, 'null']}, lease_id: {type: [string, 'null']},
      entry_node_id: {type: [string, 'null']}, egress_node_id: {type: [string, 'null']},
      egress_node_name: {type: [string, 'null']}, bytes_in: {type: [integer, 'null']},
      bytes_out: {type: [integer, 'null']}, protocol: {type: [string, 'null'], description: "In session.list and
      session.show, the resource's current protocol; null if it was deleted"}, account: {type: [string, 'null'],
      description: "The Unix accounts of keyless SSH logins, or the database roles that were used, separated by commas"},
      account_claimed: {type: [string, 'null'], description: "The unverified account that an SSH client announced;
      null once the session's events have been archived"}, database_roles: {type: [string, 'null'], description: "The
      database users and the databases of a recorded session that has closed, separated by commas; a list that is too
      long includes ..."}, database_names: {type: [string, 'null'], description: "The database users and the databases
      of a recorded session that has closed, separated by commas; a list that is too long includes ..."},
      statement_count: {type: [integer, 'null'], description: "Of a recorded database session that has closed"},
      error_count: {type: [integer, 'null'], description: "Of a recorded database session that has closed"},
      source_address: {type: [string, 'null'], description: "The client's IP address"},
      approved_by: {type: [string, 'null'], description: "The approvers of the lease and of the access requests that
      the session could use, separated by commas"}, recording: {type: [string, 'null'], description: "The session
      recording, which `rap session watch` plays; null if there is none"}, recording_status: {type: [string, 'null'],
      description: "active; complete; incomplete; unconfirmed, if the end of the recording was not reported; deleted;
      deleting, until the authority that stores a deleted recording has erased it; or null, if the session was not to
      be recorded"}, recording_gaps: {type: [string, 'null'], description: "The reasons that the recording is
      incomplete, separated by commas"}, recording_sha256: {type: [string, 'null'], description: "The SHA-256 of the
      finished recording"}, recording_deleted_at: {type: [string, 'null'], format: date-time, description: "When an
      administrator deleted the recording"}, recording_deleted_by: {type: [string, 'null'], description: "That
      administrator's login, or uid:N for the local admin socket"}, recording_node_id: {type: [string, 'null'],
      description: "The authority that stores the recording"}}}
    recording: {type: object, properties: {text: {type: [string, 'null'], description: "Lines in the asciicast format,
      version 2"}, next: {type: [integer, 'null'], description: "The position at which the next part starts"},
      more: {type: [boolean, 'null'], description: "Whether more data is already available"}}}
    statements: {type: object, properties: {items: {type: [array, 'null'], items: {type: object}, description: "Objects
      of the schema statement, in the order in which they ended"},
      pending: {type: [array, 'null'], items: {type: object}, description: "At the current end of an open recording,
      the statements that have not ended; each appears in items later"}, pending_omitted: {type: [integer, 'null']},
      next_cursor: {type: [string, 'null'], description: "Null once the recording has ended and has been read; a page
      can be empty although this is set"}, more: {type: [boolean, 'null'], description: "Whether more data is already
      available; otherwise wait a second before the next request"}, protocol: {type: [string, 'null'], description: "postgres,
      mysql or kubernetes; null for the recording of a terminal or desktop"},
      recording_status: {type: [string, 'null'], description: "As in the session"},
      recording_gaps: {type: [string, 'null'], description: "As in the session"}}}
    statement_text: {type: object, properties: {text: {type: [string, 'null'], description: "The next part of the text"},
      next_cursor: {type: [string, 'null'], description: "Null after the last part"}}}
    workload: {type: object, properties: {name: {type: [string, 'null']}, state: {type: string, description: "The
      worst state on any node"}, running_count: {type: [integer, 'null'], description: "The number of nodes on which
      the workload is running and ready"}, nodes_count: {type: [integer, 'null'], description: "The number of nodes
      that should run the workload"}, restarts: {type: [integer, 'null']},
      places: {type: [array, 'null'], items: {type: string}}, updated_at: {type: [string, 'null'], format: date-time},
      id: {type: [string, 'null']}, cluster_id: {type: [string, 'null'], description: "The field manifest contains
      JSON"}, manifest: {type: [string, 'null'], description: "The field manifest contains JSON"},
      desired: {type: [string, 'null'], description: "running or stopped"},
      created_at: {type: [string, 'null'], format: date-time}, digest: {type: [string, 'null'], description: "For a
      manifest with `privileges`, `mounts` or `user: root`, the digest of the manifest and its placement, which a
      second user approves"}, applied_by: {type: [string, 'null'], description: "The user who applied the manifest"},
      approved_by: {type: [string, 'null'], description: "The user who approved the manifest; null if it is not
      approved"}, rollout: {type: [string, 'null'], description: "The status of the last manifest rollout; null if
      there was none"}, node_names: {type: [array, 'null'], items: {type: string}, description: "In a dry run, the
      nodes that the placement selects"}, rollout_manifest: {type: [string, 'null'], description: "In a dry run, the
      manifest of an unfinished rollout; null if there is none"},
      instances: {type: [array, 'null'], items: {type: object}, description: "For a single workload, its state on each
      node"}, data_copies: {type: [array, 'null'], items: {type: object}, description: "For a single workload, the
      data that its nodes have set aside, by node and newest first"},
      warnings: {type: [array, 'null'], items: {type: string}, description: "After a change, the data that nodes set
      aside or restore because of it"}}}
    workload_batch: {type: object, properties: {workloads: {type: [array, 'null'], items: {type: object}, description:
      "The workloads, in the order of the request"}, warnings: {type: [array, 'null'], items: {type: string},
      description: "The data that nodes set aside because of the change"}}}
    workload_revision: {type: object, properties: {revision: {type: [integer, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, applied_by: {type: [string, 'null']},
      cause: {type: [string, 'null'], description: "apply, rollout, revert, or upgrade for a manifest from release
      0.1.0"}, changed: {type: [string, 'null'], description: "The fields that differ from the previous revision; null
      for the first revision"}, places: {type: [array, 'null'], items: {type: string}},
      workload_name: {type: [string, 'null'], description: "The field manifest contains JSON"},
      manifest: {type: [string, 'null'], description: "The field manifest contains JSON"}}}
    workload_log: {type: object, properties: {text: {type: [string, 'null']}, node_name: {type: [string, 'null']},
      cursor: {type: [string, 'null'], description: "The position at which the next part starts"},
      skipped_bytes: {type: [integer, 'null'], description: "The number of bytes that were written after the cursor
      and are no longer stored"}, base64url: {type: [string, 'null'], description: "The exact bytes if they are not
      valid UTF-8, which `text` cannot represent; otherwise null"}, more: {type: [boolean, 'null'], description: "Whether
      more data is already available"}}}
    workspace: {type: object, properties: {schema_version: {type: [string, 'null']},
      sessions: {type: [array, 'null'], items: {type: object}, description: "Each session with its state, times, queue
      and counters"}, active_count: {type: [integer, 'null']}, terminal_count: {type: [integer, 'null']},
      adapter_runtime_readiness: {type: [object, 'null'], description: "What the worker is ready for, and the reason
      if it is not ready"}}}
    workspace_control: {type: object, properties: {schema_version: {type: [string, 'null']},
      adapter_session_id: {type: [string, 'null']}, action: {type: [string, 'null']},
      previous_state: {type: [string, 'null']}, session_state: {type: [string, 'null']}}}
    workspace_mailbox: {type: object, properties: {adapter_session_id: {type: [string, 'null']},
      events: {type: [array, 'null'], items: {type: object}, description: "The outcome of each batch"},
      returned_count: {type: [integer, 'null']}, skipped_count: {type: [integer, 'null']},
      mailbox_depth: {type: [integer, 'null']}, empty: {type: [boolean, 'null']}}}
    workspace_consumers: {type: object, properties: {adapter_session_id: {type: [string, 'null']},
      consumers: {type: [array, 'null'], items: {type: object}, description: "The consumers of the mailbox, each with
      its cursor"}, consumer_count: {type: [integer, 'null']}, consumer_capacity: {type: [integer, 'null']}}}
    workspace_preflight: {type: object, properties: {diagnostic_state: {type: [string, 'null']},
      operator_status: {type: [string, 'null']}, operator_severity: {type: [string, 'null']},
      operator_summary: {type: [string, 'null']}, recommended_action: {type: [string, 'null']},
      missing_dropped_count: {type: [integer, 'null']}, next_window_count: {type: [integer, 'null']}}}
    workspace_receipt: {type: object, properties: {schema_version: {type: [string, 'null']},
      batch_schema_version: {type: [string, 'null']}, adapter_session_id: {type: [string, 'null']},
      payload_flow: {type: [string, 'null']}, payload_traffic: {type: [string, 'null']},
      accepted_count: {type: [integer, 'null']}, dropped_count: {type: [integer, 'null']},
      acked_count: {type: [integer, 'null']}, backpressure: {type: [boolean, 'null']}}}
    workspace_forgotten: {type: object, properties: {resource: {type: [string, 'null']}}}
    workspace_gate: {type: object, properties: {node_name: {type: [string, 'null']}, kind: {type: [string, 'null']},
      gate: {type: [string, 'null']}, result: {type: string, description: "passed or stopped"},
      created_by: {type: [string, 'null']}, created_at: {type: [string, 'null'], format: date-time},
      evidence: {type: [string, 'null']}, digest: {type: string}, previous: {type: string},
      id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']}, node_id: {type: [string, 'null']},
      place: {type: [integer, 'null'], description: "The position in the chain of this node and protocol"}}}
    workspace_check: {type: object, properties: {node_name: {type: [string, 'null']}, kind: {type: [string, 'null']},
      binary: {type: [boolean, 'null'], description: "Whether the check passes"}, supervisor: {type: [boolean, 'null'],
      description: "Whether the check passes"}, health_probe: {type: [boolean, 'null'], description: "Whether the
      check passes"}, payload: {type: [boolean, 'null'], description: "Whether the check passes"},
      sha256: {type: [string, 'null'], description: "The SHA-256 hash of the worker program"},
      detail: {type: [string, 'null'], description: "The reason that a check fails"},
      next_gate: {type: [string, 'null'], description: "The next gate to pass; empty if browser desktops are enabled"}}}
    workspace_report: {type: object, properties: {schema_version: {type: [string, 'null']},
      node_id: {type: [string, 'null']}, node_name: {type: [string, 'null']}, kind: {type: [string, 'null']},
      mode: {type: [string, 'null'], description: "real_adapter or contract_probe"}, status: {type: [string, 'null'],
      description: "ready or degraded"}, decision: {type: [string, 'null'], description: "enabled or blocked"},
      reason: {type: [string, 'null']}, next_gate: {type: [string, 'null']}, next_action: {type: [string, 'null']},
      payload_traffic: {type: [string, 'null']}, digest: {type: [string, 'null']}, previous: {type: [string, 'null']},
      gates: {type: [array, 'null'], items: {type: object}, description: "The gates in order, each with its result:
      passed, stopped or missing"}, missing_gates: {type: [array, 'null'], items: {type: string}},
      total_count: {type: [integer, 'null']}, passed_count: {type: [integer, 'null']},
      blocking_count: {type: [integer, 'null']}, sessions: {type: [object, 'null'], description: "The output of `rap
      workspace show` on the node; null if the node does not answer"}}}
    vpn: {type: object, properties: {name: {type: [string, 'null']}, network: {type: [string, 'null'], description: "The
      IPv4 prefix, or internet; null if the subnet has only IPv6"}, network6: {type: [string, 'null'], description: "The
      IPv6 prefix of a subnet"}, state: {type: string, description: "running, waiting, blocked, disabled, or unknown
      if the active router is unreachable"}, owner_name: {type: [string, 'null'], description: "The active router"},
      owned_at: {type: [string, 'null'], format: date-time}, node_names: {type: [array, 'null'], items: {type: string},
      description: "The nodes that can route the subnet"}, detail: {type: [string, 'null']},
      cause: {type: [string, 'null'], description: "The cause of the last change of router: created, moved, taken_over
      or fenced"}, address: {type: [string, 'null']}, real_network: {type: [string, 'null'], description: "The real
      address range, if users reach the subnet under a mapped range"}, nat: {type: [string, 'null'], description: "on,
      or off if the subnet's hosts see each user's own tunnel address"},
      dns_servers: {type: [array, 'null'], items: {type: string}, description: "The servers in the subnet that resolve
      its domains"}, dns_domains: {type: [array, 'null'], items: {type: string}, description: "The domains that
      clients resolve with those servers (split DNS)"}, dns_search: {type: [array, 'null'], items: {type: string},
      description: "The search domains, which complete short names"}, route_count: {type: [integer, 'null'],
      description: "The number of route policies"}, created_at: {type: [string, 'null'], format: date-time},
      id: {type: [string, 'null']}, routes: {type: [array, 'null'], items: {type: object}, description: "For a single
      subnet, its route policies in the order of evaluation, each with cidr, action, priority and qos_class"},
      warnings: {type: [array, 'null'], items: {type: string}, description: "For a single subnet, the problems that
      block traffic to or from a joined site"}, cluster_id: {type: [string, 'null']},
      organization_id: {type: [string, 'null']}, owner_node_id: {type: [string, 'null']},
      peer: {type: [string, 'null']}, credential_ref: {type: [string, 'null']}, desired_state: {type: [string, 'null'],
      description: "enabled or disabled"}, token: {type: [integer, 'null'], description: "The fencing token, which
      increases with each change of the active router"}}}
    vpn_route: {type: object, properties: {name: {type: [string, 'null']}, cidr: {type: [string, 'null']},
      action: {type: [string, 'null'], description: "reach, around or refuse"}, priority: {type: [integer, 'null']},
      qos_class: {type: [string, 'null']}, created_at: {type: [string, 'null'], format: date-time},
      id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']}, vpn_connection_id: {type: [string, 'null']}}}
    release: {type: object, properties: {version: {type: [string, 'null']}, channel: {type: [string, 'null'],
      description: "candidate, current or stable"}, systems: {type: [array, 'null'], items: {type: string}},
      blocked: {type: [boolean, 'null']}, created_at: {type: [string, 'null'], format: date-time},
      number: {type: [integer, 'null'], description: "The release number, which increases with each release"},
      id: {type: [string, 'null']}, preflight_command: {type: [string, 'null'], description: "The signed command that
      a node runs before it stops the previous version"}, migrate_command: {type: [string, 'null'], description: "The
      signed command that migrates a workload's data"}, cluster_id: {type: [string, 'null']},
      component: {type: [string, 'null'], description: "node, or the component that workloads run; the version is then
      COMPONENT@VERSION"}, floor: {type: [integer, 'null'], description: "A node that has run this release never rolls
      back below this release number"}}}
    release_piece: {type: object, properties: {have: {type: [integer, 'null'], description: "The number of bytes of
      the file that this node has"}}}
    release_keys: {type: object, properties: {keys: {type: [array, 'null'], items: {type: string}},
      need: {type: [integer, 'null'], description: "The number of signatures that a release needs"},
      cluster_id: {type: [string, 'null']}, seq: {type: [integer, 'null']},
      named_at: {type: [string, 'null'], format: date-time}, signed: {type: [string, 'null'], description: "In the
      list only: the signed_release_keys message, in hex"}}}
    release_description: {type: object, properties: {id: {type: [string, 'null']}, version: {type: [string, 'null']},
      signed: {type: [string, 'null'], description: "The signed_release message, in hex"}}}
    rollout: {type: object, properties: {version: {type: [string, 'null'], description: "The version that the nodes
      receive, or the workload of a manifest rollout"}, scope: {type: [string, 'null'], description: "cluster,
      channel:NAME or node:NAME; null for a manifest rollout"}, status: {type: string, description: "running, paused,
      halted, done, or ended if the rollout was replaced or canceled"}, done_count: {type: [integer, 'null']},
      failed_count: {type: [integer, 'null']}, detail: {type: [string, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, at_most: {type: [integer, 'null'], description: "The
      maximum number of nodes that are updated at once"}, id: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, release_id: {type: [string, 'null']},
      before_version: {type: [string, 'null']}, workload: {type: [string, 'null'], description: "The workload of a
      manifest rollout; null for a release"}, manifest: {type: [string, 'null'], description: "For a manifest rollout,
      the same field as in the workload"}, digest: {type: [string, 'null'], description: "For a manifest rollout, the
      same field as in the workload"}, ended_at: {type: [string, 'null'], format: date-time},
      back: {type: [boolean, 'null']}, failures: {type: [integer, 'null'], description: "The number of failed nodes
      that the rollout tolerates"}, window_ms: {type: [integer, 'null']}, watch_ms: {type: [integer, 'null']},
      canary: {type: [array, 'null'], items: {type: string}}, rings: {type: [array, 'null'], items: {type: string}},
      nodes: {type: [array, 'null'], items: {type: object}, description: "For a single rollout, the version and
      progress of each node"}, warnings: {type: [array, 'null'], items: {type: string}, description: "After the
      rollback of a manifest, the data that nodes set aside"}}}
    channel: {type: object, properties: {id: {type: [string, 'null'], description: "candidate, current or stable"},
      version: {type: [string, 'null'], description: "The node release in the channel; null if the channel is empty"},
      group_names: {type: [array, 'null'], items: {type: string}, description: "The node groups that follow the
      channel"}, nodes_count: {type: [integer, 'null'], description: "The number of nodes that follow the channel and
      are not pinned"}, rollout_version: {type: [string, 'null'], description: "The release of the channel's last
      rollout"}, rollout_status: {type: string, description: "The state of the channel's last rollout"},
      rollout_id: {type: [string, 'null']}}}
    channel_follower: {type: object, properties: {group_id: {type: [string, 'null']},
      group_name: {type: [string, 'null']}, channel: {type: [string, 'null'], description: "The channel that is set on
      the group itself, or null"}}}
    rollout_pin: {type: object, properties: {node_id: {type: [string, 'null']}, node_name: {type: [string, 'null']},
      pinned: {type: [boolean, 'null']}}}
    leak: {type: object, properties: {what: {type: [string, 'null']}, name: {type: [string, 'null']},
      why: {type: [string, 'null']}, fields: {type: [string, 'null'], description: "The complete entry, as the node
      stores it"}}}
    config_placement: {type: object, properties: {node_name: {type: [string, 'null']}, state: {type: string,
      description: "complete, short, unknown or none"}, available: {type: [integer, 'null']},
      requested: {type: [integer, 'null']}, keepers: {type: [array, 'null'], items: {type: string}, description: "Each
      storage node, with the state of its copy in parentheses unless the copy is current"},
      node_id: {type: [string, 'null']}}}
    config_copies: {type: object, properties: {copies: {type: [integer, 'null']}}}
    statement: {type: object, properties: {number: {type: [integer, 'null'], description: "The position among the
      session's statements, in the order in which they were sent"}, at: {type: [string, 'null'], format: date-time,
      description: "When the statement was sent"}, connection: {type: [integer, 'null'], description: "The number of
      the connection in the session"}, type: {type: [string, 'null'], description: "query; execute, for a prepared
      statement; prepare, if that failed or the statement never ran; commit, for an error at the end of an implicit
      transaction; request, for Kubernetes; or gap, whose text says what is missing"}, role: {type: [string, 'null']},
      database: {type: [string, 'null']}, groups: {type: [string, 'null'], description: "The Kubernetes groups"},
      method: {type: [string, 'null'], description: "The HTTP method"}, name: {type: [string, 'null'], description: "The
      name of the prepared statement or portal"}, text: {type: [string, 'null'], description: "The SQL, or the path
      with its query; null if the name is unknown. A NUL or a byte that is not UTF-8 is written as a backslash, x and
      two hex digits"}, text_bytes: {type: [integer, 'null'], description: "The size of the whole text"},
      text_cursor: {type: [string, 'null'], description: "Set if text has only the first 16 KiB;
      session.statement_text returns the whole"}, parameters: {type: [array, 'null'], items: {type: object},
      description: "Each has format (text, hex or null), value and truncated. A truncated one can have the bytes and
      sha256 of the whole value. A binary one of PostgreSQL can have type_oid, and its text as decoded"},
      parameters_omitted: {type: [integer, 'null']}, result: {type: [string, 'null'], description: "ok; error;
      skipped, after an earlier error; unknown, if no answer was recorded; or running"},
      sqlstate: {type: [string, 'null']}, status: {type: [integer, 'null'], description: "The HTTP status"},
      audit_id: {type: [string, 'null'], description: "The Audit-Id of the API server"},
      results: {type: [array, 'null'], items: {type: object}, description: "Each has tag and rows"},
      results_omitted: {type: [integer, 'null']}, rows: {type: [integer, 'null'], description: "The sum over all
      results"}, duration_us: {type: [integer, 'null']}}}
paths:
  /livez:
    get: {operationId: live.show, tags: [live], x-right: self, summary: "Check that the process serves requests",
      parameters: [{$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/live'}, default: {$ref: '#/components/responses/problem'}}}
  /readyz:
    get: {operationId: ready.show, tags: [ready], x-right: self, summary: "Check that this node is ready; the status
      is 503 if it is not", parameters: [{$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/ready'}, '503': {$ref: '#/components/responses/ready'},
      default: {$ref: '#/components/responses/problem'}}}
  /install.sh:
    get: {operationId: install.script, tags: [install], x-right: self, summary: "Download the script that adds a host;
      it needs no signature", parameters: [{$ref: '#/components/parameters/timeout'}],
      responses: {'200': {description: The file, content: {application/octet-stream: {}}},
      default: {$ref: '#/components/responses/problem'}}}
  /install/{id}:
    get: {operationId: install.package, tags: [install], x-right: self, summary: "Download a client, or a package that
      the install script lists; it needs no signature", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {description: The file, content: {application/octet-stream: {}}},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/client-downloads:
    get: {operationId: install.clients, tags: [install], x-right: self, summary: "List the clients that users can
      download; it needs no signature", parameters: [{$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/client_download_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/status:
    get: {operationId: status.show, tags: [status], x-right: auditor, summary: "Show this node's identity, roles,
      authority and quorum", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/status'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/metrics:
    get: {operationId: status.metrics, tags: [status], x-right: auditor, summary: "Get this node's metrics in the
      Prometheus text format", parameters: [{$ref: '#/components/parameters/timeout'}],
      responses: {'200': {description: Success, content: {text/plain: {schema: {type: string}}}}}}
  /v1/config:
    get: {operationId: config.show, tags: [config], x-right: auditor, summary: "Show the signed configuration of this
      node", parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/config'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/config/verify:
    get: {operationId: config.verify, tags: [config], x-right: auditor, summary: "Verify the signature, chain, scope
      and age of this node's configuration", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/verified_config'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/fabric/sessions:
    get: {operationId: fabric.sessions, tags: [fabric], x-right: auditor, summary: "List this node's QUIC sessions and
      their paths", parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/fabric_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/cluster:
    get: {operationId: cluster.show, tags: [cluster], x-right: auditor, summary: "Show the cluster's health, uncovered
      roles and alarms", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/cluster'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: cluster.update, tags: [cluster], x-right: cluster_admin, summary: "Change the cluster's
      settings", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {name: {type: string, description: "Name of the cluster"}, region: {type: string, description: "Region
      of the cluster"}, metadata: {type: string, description: "Your own metadata, as a JSON object"}, test_telemetry: {type: boolean,
      description: "Mark the cluster's telemetry as test data"}, heartbeat_sample: {type: string, examples: [15m],
      description: "Interval at which a heartbeat of each node is stored (default: 15m)"}, capabilities: {type: string,
      enum: ["reported", "verified"], description: "With verified, a role has no effect until the capability that it
      needs is verified (default: reported)"}, factors: {type: string, enum: ["optional", "privileged", "required"],
      description: "MFA policy: require a factor of no user, of owners and platform administrators, or of all
      administrators and reviewers; only an owner or root on an authority can set it"}, workloads: {type: string,
      enum: ["any", "signed"], description: "Accept any workload, or only signed releases and images with a digest;
      only an owner or root on an authority can set it"}, recording_retention: {type: string, examples: [15m],
      description: "How long session recordings are kept, from 1d to 3660d (default: 90d)"}, recording_size_mib: {type: integer,
      minimum: 0, description: "Size limit of one session recording in MiB (default: 2048)"}, recording_storage_mib: {type: integer,
      minimum: 0, description: "Size limit of all session recordings on an authority in MiB (default: 4096)"},
      unix_uids: {type: string, description: "Range of UIDs for new personal Unix accounts (default: 70000-99999)"},
      acme: {type: string, description: "Get HTTPS certificates for this DNS name and the web applications, and accept
      the CA's terms; or off"}, acme_directory: {type: string, description: "With --acme, the directory of the ACME
      server (default: letsencrypt)"}, acme_ca: {type: string, description: "With --acme, the root certificate of a
      private ACME server, or none"}, acme_email: {type: string, description: "With --acme, the contact of new
      accounts at the CA, or none"}, gate: {type: string, enum: ["on", "off", "rotate"], description: "With on, nodes
      answer UDP handshakes only from hosts with the current gate key; rotate replaces that key"}, force: {type: boolean,
      description: "With --gate on, lock out the nodes, client devices and join tokens that lack the key"}}}}}},
      responses: {'200': {$ref: '#/components/responses/cluster'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/cluster/summary:
    get: {operationId: cluster.summary, tags: [cluster], x-right: auditor, summary: "Summarize the cluster's health,
      nodes, capacity and load, also without a quorum", parameters: [{name: quorum, in: query, schema: {type: string},
      description: "Fail at once with no_quorum if this authority has no quorum"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/cluster_summary'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/cluster/single-points:
    get: {operationId: cluster.single_points, tags: [cluster], x-right: auditor, summary: "List the nodes whose loss
      alone would cause an outage", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/single_points'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/cluster/gate-key:
    get: {operationId: cluster.gate_key, tags: [cluster], x-right: auditor, summary: "Get the gate key, which is a
      part of a join token", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/gate_key'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/cluster/leftovers:
    get: {operationId: cluster.leftovers, tags: [cluster], x-right: auditor, summary: "List roles, grants and users
      left behind by an earlier version", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/leftover_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/cluster/local-admin:
    patch: {operationId: cluster.local_admin, tags: [cluster], x-right: owner, summary: "Make the local admin socket
      read-only or writable (needs the root key)", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [read_only, seq, signature], properties: {read_only: {type: boolean, description: "Accept only changes
      that a user has signed"}, seq: {type: integer, minimum: 0, description: "The cluster's local_admin_seq plus one"},
      signature: {type: string, description: "The root key's signature of {cluster id, epoch, seq, read_only}, in hex"}}}}}},
      responses: {'200': {$ref: '#/components/responses/local_admin'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/cluster/capabilities:
    post: {operationId: capability.policy, tags: [capability], x-right: cluster_admin, summary: "Verify a capability
      automatically on all nodes that report it", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [capability], properties: {capability: {type: string}, manual: {type: boolean, description: "Turn this
      off, so that each node needs `rap node verify`"}}}}}},
      responses: {'200': {$ref: '#/components/responses/capability'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/cluster/certificates:
    get: {operationId: cluster.certificates, tags: [cluster], x-right: auditor, summary: "List the HTTPS certificates
      that ingress nodes get by ACME", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/https_certificate_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/groups:
    get: {operationId: group.list, tags: [group], x-right: auditor, summary: "List node groups",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "Show only entries that contain these words; -word
      excludes a word"}, {name: sort, in: query, schema: {type: string}, description: "Sort by name or created; -KEY
      reverses the order"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/group_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: group.create, tags: [group], x-right: cluster_admin, summary: "Create a node group",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [name],
      properties: {name: {type: string}, parent: {type: string, description: "Create the group inside this group"},
      kind: {type: string, description: "What the group represents, such as site, region, owner or ring"}}}}}},
      responses: {'201': {$ref: '#/components/responses/group'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/groups/{id}:
    get: {operationId: group.show, tags: [group], x-right: auditor, summary: "Show a node group and its members",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/group'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: group.move, tags: [group], x-right: cluster_admin, summary: "Rename a node group, or move it
      into another group", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {name: {type: string,
      description: "New name of the group"}, parent: {type: string, description: "New parent group, or / for the top
      level"}}}}}}, responses: {'200': {$ref: '#/components/responses/group'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: group.delete, tags: [group], x-right: cluster_admin, summary: "Delete an empty node group",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/group'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/organizations:
    get: {operationId: organization.list, tags: [organization], x-right: organization_admin, summary: "List
      organizations (tenants)", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {name: q, in: query, schema: {type: string}, description: "Show only
      entries that contain these words; -word excludes a word"}, {name: sort, in: query, schema: {type: string},
      description: "Sort by name or created; -KEY reverses the order"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/organization_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/organizations/{id}:
    get: {operationId: organization.show, tags: [organization], x-right: organization_admin, summary: "Show an
      organization", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/organization'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: organization.set, tags: [organization], x-right: platform_admin, summary: "Create an
      organization, or change its settings", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {name: {type: string,
      description: "Display name of the organization"}, test_telemetry: {type: boolean, description: "Mark the
      organization's telemetry as test data"}}}}}}, responses: {'200': {$ref: '#/components/responses/organization'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: organization.delete, tags: [organization], x-right: platform_admin, summary: "Delete an
      empty organization", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/organization'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/organizations/{id}/panel:
    get: {operationId: organization.panel, tags: [organization], x-right: organization_user, summary: "Show an
      organization as its own members see it", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/panel'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/memberships:
    get: {operationId: membership.list, tags: [membership], x-right: auditor, summary: "List the memberships of nodes",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/membership_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/alerts:
    get: {operationId: alert.list, tags: [alert], x-right: auditor, summary: "List firing and resolved alerts",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: status, in: query, schema: {type: string, enum: ["open", "over"]}, description: "Show only firing (open)
      or resolved (over) alerts"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/alert_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/alerts/{id}:
    get: {operationId: alert.show, tags: [alert], x-right: auditor, summary: "Show an alert",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/alert'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/alerts/{id}/mute:
    post: {operationId: alert.mute, tags: [alert], x-right: cluster_admin, summary: "Silence an alert for a period",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {for: {type: string, examples: [15m], description: "Length of the silence, at most 90d; 1s ends a
      silence (default: 8h)"}}}}}}, responses: {'200': {$ref: '#/components/responses/alert'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/audit:
    get: {operationId: audit.list, tags: [audit], x-right: organization_admin, summary: "List the events of the audit
      log", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "Show only entries that contain these words; -word
      excludes a word"}, {name: actor, in: query, schema: {type: string}, description: "Show only events in which this
      user is the actor"}, {name: user, in: query, schema: {type: string}, description: "Show only events by or about
      this user"}, {name: resource, in: query, schema: {type: string}, description: "Show only events about this
      resource; * and ? are wildcards"}, {name: account, in: query, schema: {type: string}, description: "Show only
      events about this Unix account"}, {name: since, in: query, schema: {type: string}, description: "Show only
      events at or after this time (RFC 3339, in UTC)"}, {name: until, in: query, schema: {type: string}, description:
      "Show only events before this time (RFC 3339, in UTC)"}, {name: event_type, in: query, schema: {type: string},
      description: "Show only events of this type; an unknown type gives status 400"},
      {name: subject_id, in: query, schema: {type: string}, description: "Show only events about the object with this
      id or id suffix"}, {name: node, in: query, schema: {type: string}, description: "Show only events of this node"},
      {name: category, in: query, schema: {type: string, enum: ["membership", "roles", "certificates", "authority",
      "health", "access", "faults", "security"]}, description: "Show only events of this category"},
      {name: order, in: query, schema: {type: string, enum: ["oldest", "newest"]}, description: "Which events come
      first; next_cursor continues in the same direction"}, {name: names, in: query, schema: {type: string},
      description: "Add actor_name, actor_host and subject_name, with the current names, and recorded"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/audit_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/audit/verify:
    get: {operationId: audit.verify, tags: [audit], x-right: auditor, summary: "Verify the hash chain of the audit log",
      parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/verified_audit'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/audit/segments/{id}:
    get: {operationId: audit.segment, tags: [audit], x-right: auditor, summary: "Read part of a file of archived audit
      events, for a backup", parameters: [{$ref: '#/components/parameters/id'}, {name: offset, in: query, schema: {type: integer,
      minimum: 0}}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/segment'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/audit-feeds:
    get: {operationId: feed.list, tags: [feed], x-right: auditor, summary: "List the audit feeds and their progress",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "Show only entries that contain these words; -word
      excludes a word"}, {name: sort, in: query, schema: {type: string}, description: "Sort by name or created; -KEY
      reverses the order"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/feed_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: feed.create, tags: [feed], x-right: cluster_admin, summary: "Send the audit log to a syslog
      server or a webhook", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name, url], properties: {name: {type: string}, url: {type: string, description: "The receiver:
      syslog+tls://HOST[:PORT], syslog+tcp://HOST[:PORT], relp+tls://HOST[:PORT], relp+tcp://HOST[:PORT] or
      https://HOST/PATH"}, credential_ref: {type: string, description: "Key that signs webhook requests: a file in
      each authority's secrets-dir whose name starts with feed-"}, token_ref: {type: string, description: "Token that
      webhook requests carry: a file in each authority's secrets-dir whose name starts with feed-token-"},
      token_header: {type: string, description: "Header for the token, such as DD-API-KEY or 'Authorization: Splunk'
      (default: 'Authorization: Bearer')"}, framing: {type: string, description: "For syslog: octet-counting (default)
      or newline. For a webhook: newline (default), json-array, splunk-hec or loki"}, ca: {type: string, description:
      "PEM file with the CA that issued the receiver's certificate (default: the host's CAs)"}, after: {type: integer,
      minimum: 0, description: "Start after the event with this sequence number (default: at the first event)"},
      local_allowed: {type: boolean, description: "Allow a receiver that runs on an authority's own host"}}}}}},
      responses: {'201': {$ref: '#/components/responses/feed'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/audit-feeds/{id}:
    get: {operationId: feed.show, tags: [feed], x-right: auditor, summary: "Show an audit feed",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/feed'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: feed.delete, tags: [feed], x-right: cluster_admin, summary: "Delete an audit feed",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/feed'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/tokens:
    get: {operationId: token.list, tags: [token], x-right: auditor, summary: "List join tokens, without their secrets",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "Show only entries that contain these words; -word
      excludes a word"}, {name: sort, in: query, schema: {type: string}, description: "Sort by created or expires;
      -KEY reverses the order"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/token_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: token.create, tags: [token], x-right: cluster_admin, summary: "Create a join token, which is
      shown only once", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {ttl: {type: string, examples: [15m], description: "The lifetime of the token, at most 30d"},
      max_uses: {type: integer, minimum: 0}, roles: {type: array, items: {type: string}, description: "The roles that
      a joining host may request"}, name: {type: string, description: "Accept only nodes with this name or pattern, in
      which * matches any characters and ? matches one"}, sources: {type: array, items: {type: string}, description: "Accept
      only hosts from these ranges or addresses, such as 10.0.0.0/8 or 2001:db8::/32"}, auto_approve: {type: boolean,
      description: "Approve hosts automatically if they meet the token's restrictions"}, publish_ssh: {type: boolean,
      description: "Create an SSH resource with the name of each admitted host"}, labels: {type: array,
      items: {type: string}, description: "The labels of those resources, as KEY=VALUE"}, provider: {type: string,
      description: "Create a public token, with which a host must present an OIDC token of this provider; by default
      it has no expiry and no limit of uses"}, claims: {type: array, items: {type: string}, description: "The claims
      that the OIDC token must have, as NAME=VALUE"}, unbound: {type: boolean, description: "Also accept an OIDC token
      whose audience names only the cluster"}, secret_hash: {type: string, description: "The SHA-256 hash of a secret
      that the caller generated; without it, the server generates the secret"}}}}}},
      responses: {'201': {$ref: '#/components/responses/token'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/installer:
    get: {operationId: token.installer, tags: [token], x-right: auditor, summary: "Get the command that installs RAP
      on a new host from this authority", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/installer'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/tokens/{id}:
    get: {operationId: token.show, tags: [token], x-right: auditor, summary: "Show a join token",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/token'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: token.revoke, tags: [token], x-right: cluster_admin, summary: "Revoke a join token",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/token'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/requests:
    get: {operationId: request.list, tags: [request], x-right: auditor, summary: "List the join requests of hosts",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: status, in: query, schema: {type: string, enum: ["pending", "approved", "rejected", "expired"]},
      description: "Show only requests with this status"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/request_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/requests/{id}:
    get: {operationId: request.show, tags: [request], x-right: auditor, summary: "Show a join request's host facts,
      source and fingerprint", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/request'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/requests/{id}/approve:
    post: {operationId: request.approve, tags: [request], x-right: cluster_admin, summary: "Approve a join request
      after comparing its fingerprint", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [fingerprint],
      properties: {fingerprint: {type: string, description: "The fingerprint of the host's key: all 64 hex digits, or
      the first 16"}}}}}}, responses: {'200': {$ref: '#/components/responses/request'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/requests/{id}/reject:
    post: {operationId: request.reject, tags: [request], x-right: cluster_admin, summary: "Reject a join request",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [reason], properties: {reason: {type: string, description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/request'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes:
    get: {operationId: node.list, tags: [node], x-right: auditor, summary: "List nodes",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: group, in: query, schema: {type: string}, description: "Show only nodes in this group or its subgroups"},
      {name: health, in: query, schema: {type: string}, description: "Select by health: healthy, degraded, unhealthy
      or stale (offline)"}, {name: role, in: query, schema: {type: string}, description: "Select the nodes that have
      this role"}, {name: q, in: query, schema: {type: string}, description: "Select by words in the name, address or
      roles; -word excludes a word"}, {name: sort, in: query, schema: {type: string}, description: "Sort by name,
      health, address, version or created; -KEY reverses the order"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/node_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/node-counts:
    get: {operationId: node.count, tags: [node], x-right: auditor, summary: "Count the nodes of each group by health",
      parameters: [{name: group, in: query, schema: {type: string}, description: "Count only nodes in this group or
      its subgroups"}, {name: health, in: query, schema: {type: string}, description: "Select by health: healthy,
      degraded, unhealthy or stale (offline)"}, {name: role, in: query, schema: {type: string}, description: "Select
      the nodes that have this role"}, {name: q, in: query, schema: {type: string}, description: "Select by words in
      the name, address or roles; -word excludes a word"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/node_count_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}:
    get: {operationId: node.show, tags: [node], x-right: auditor, summary: "Show a node",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/node'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: node.rename, tags: [node], x-right: cluster_admin, summary: "Rename a node",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name], properties: {name: {type: string}}}}}},
      responses: {'200': {$ref: '#/components/responses/node'}, default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: node.remove, tags: [node], x-right: cluster_admin, summary: "Remove a revoked node from the
      node list", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/node'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/services:
    get: {operationId: node.services, tags: [node], x-right: auditor, summary: "List the services that a node runs,
      with their states", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/service_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/revoke:
    post: {operationId: node.revoke, tags: [node], x-right: cluster_admin, summary: "Permanently ban a node's key and
      close its sessions", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [reason],
      properties: {reason: {type: string, description: "Reason to record in the audit log"}, force: {type: boolean,
      description: "Proceed even if the node is the seed of an open split"}}}}}},
      responses: {'200': {$ref: '#/components/responses/node'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/ping:
    post: {operationId: node.ping, tags: [node], x-right: cluster_admin, summary: "Measure the latency and throughput
      to another node", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {via: {type: string, description: "Use this relay, even if another path exists"}, count: {type: integer,
      minimum: 0, description: "Number of pings, at most 1000 (default: 1)"}, size: {type: integer, minimum: 0,
      description: "Bytes per ping, at most 65536 (default: 64)"}, bytes: {type: integer, minimum: 0, description: "After
      the pings, transfer this many bytes, at most 1 GiB"}, pace: {type: string, examples: [15m], description: "With
      --bytes, send 60 kB every T, to test that a stream stays open"}}}}}},
      responses: {'200': {$ref: '#/components/responses/ping'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/disable:
    post: {operationId: node.disable, tags: [node], x-right: cluster_admin, summary: "Suspend a node until it is
      enabled again", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [reason],
      properties: {reason: {type: string, description: "Reason to record in the audit log"}, force: {type: boolean,
      description: "Proceed even if the node is the seed of an open split"}}}}}},
      responses: {'200': {$ref: '#/components/responses/node'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/enable:
    post: {operationId: node.enable, tags: [node], x-right: cluster_admin, summary: "Enable a disabled node",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {reason: {type: string, description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/node'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/telemetry:
    post: {operationId: node.update, tags: [node], x-right: cluster_admin, summary: "Mark a node's telemetry as test
      data", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [test_telemetry], properties: {test_telemetry: {type: boolean}}}}}},
      responses: {'200': {$ref: '#/components/responses/node'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/group:
    post: {operationId: node.group, tags: [node], x-right: cluster_admin, summary: "Move a node into a group, or out
      of its group", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {group: {type: string,
      description: "The new group; omit it to remove the node from its group"}}}}}},
      responses: {'200': {$ref: '#/components/responses/membership'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/verify:
    post: {operationId: node.verify, tags: [node], x-right: cluster_admin, summary: "Confirm a capability that a node
      reports", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [capability], properties: {capability: {type: string}, withdraw: {type: boolean, description: "Withdraw
      the confirmation"}}}}}}, responses: {'200': {$ref: '#/components/responses/node'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/mesh:
    post: {operationId: node.mesh, tags: [node], x-right: cluster_admin, summary: "Change the settings of one node",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {overlay: {type: string, enum: ["on", "off", "inherit"], description: "Join the overlay; inherit
      uses the cluster's setting"}, synthetic: {type: string, enum: ["on", "off", "inherit"], description: "Answer
      test traffic; inherit uses the cluster's setting"}, kind: {type: string, enum: ["auto", "thin", "normal", "core"],
      description: "Number of peers that the node keeps"}, region: {type: string, description: "Region of the node, or
      none if unknown"}, bandwidth_mbps: {type: integer, minimum: 0, description: "Bandwidth of the node's link in
      Mbit/s, or 0 if unknown"}, trust: {type: integer, minimum: 0, description: "Trust in the node as a relay, from 0
      to 100 (default: 100)"}}}}}}, responses: {'200': {$ref: '#/components/responses/node_mesh'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/heartbeats:
    get: {operationId: node.heartbeats, tags: [node], x-right: auditor, summary: "List the most recent heartbeat
      samples of a node", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/heartbeat_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/cluster/roles:
    post: {operationId: role.require, tags: [role], x-right: cluster_admin, summary: "Report a gap whenever no node
      can perform a role", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [role], properties: {role: {type: string}, not: {type: boolean, description: "Stop requiring the role"}}}}}},
      responses: {'200': {$ref: '#/components/responses/requirement'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/role-kinds:
    get: {operationId: role.kinds, tags: [role], x-right: auditor, summary: "List the node roles and how many nodes
      perform each", parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/role_kind_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/roles:
    get: {operationId: role.list, tags: [role], x-right: auditor, summary: "List the role assignments of nodes",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: node, in: query, schema: {type: string}, description: "Show only the roles of this node"},
      {name: sort, in: query, schema: {type: string}, description: "Sort by node or role; -KEY reverses the order"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/role_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: role.assign, tags: [role], x-right: cluster_admin, summary: "Assign a role to a node",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [node, role],
      properties: {node: {type: string}, role: {type: string}, organization_id: {type: string, description: "Assign
      the role for this organization only"}}}}}}, responses: {'201': {$ref: '#/components/responses/role'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/roles/unassign:
    post: {operationId: role.unassign, tags: [role], x-right: cluster_admin, summary: "Remove a role from a node",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [node, role],
      properties: {node: {type: string}, role: {type: string}, organization_id: {type: string, description: "Remove
      the assignment for this organization"}}}}}}, responses: {'200': {$ref: '#/components/responses/role'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/roles/disable:
    post: {operationId: role.disable, tags: [role], x-right: cluster_admin, summary: "Stop a node from performing a
      role, and keep the assignment", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [node, role], properties: {node: {type: string}, role: {type: string}, organization_id: {type: string,
      description: "Disable the assignment for this organization"}}}}}},
      responses: {'200': {$ref: '#/components/responses/role'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/roles/enable:
    post: {operationId: role.enable, tags: [role], x-right: cluster_admin, summary: "Enable a disabled role of a node",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [node, role],
      properties: {node: {type: string}, role: {type: string}, organization_id: {type: string, description: "Enable
      the assignment for this organization"}}}}}}, responses: {'200': {$ref: '#/components/responses/role'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/authorities:
    get: {operationId: authority.list, tags: [authority], x-right: auditor, summary: "List the authorities (control
      plane servers)", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/authority_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: authority.add, tags: [authority], x-right: owner, summary: "Make a node an authority (needs
      the root key)", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [node, issuer], properties: {node: {type: string}, issuer: {type: string, description: "The
      certificate of the issuing CA, as DER in hex"}}}}}},
      responses: {'202': {$ref: '#/components/responses/authority'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/authorities/prepare:
    post: {operationId: authority.prepare, tags: [authority], x-right: recovery_admin, summary: "Get a certificate
      request for a node's issuing CA key", parameters: [{$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [node], properties: {node: {type: string}}}}}},
      responses: {'200': {$ref: '#/components/responses/prepared'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/authorities/{id}/renew:
    post: {operationId: authority.renew, tags: [authority], x-right: owner, summary: "Renew the issuing CA of an
      authority (needs the root key)", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [issuer],
      properties: {issuer: {type: string, description: "The certificate of the issuing CA, as DER in hex"}}}}}},
      responses: {'200': {$ref: '#/components/responses/authority'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/authorities/{id}:
    delete: {operationId: authority.remove, tags: [authority], x-right: recovery_admin, summary: "Remove an authority
      from the control plane", parameters: [{$ref: '#/components/parameters/id'}, {name: reason, in: query, schema: {type: string},
      description: "Reason to record in the audit log"}, {name: force, in: query, schema: {type: string}, description:
      "Proceed even if this reduces fault tolerance"}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/authority'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/authorities/{id}/promote:
    post: {operationId: authority.promote, tags: [authority], x-right: recovery_admin, summary: "Restore the vote of a
      demoted authority once it has caught up", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/authority'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/authorities/{id}/demote:
    post: {operationId: authority.demote, tags: [authority], x-right: recovery_admin, summary: "Make an authority a
      non-voting standby", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "Reason to record in the audit log"}, force: {type: string, description: "Proceed even if this
      reduces fault tolerance"}}}}}}, responses: {'200': {$ref: '#/components/responses/authority'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/authorities/transfer:
    post: {operationId: authority.transfer, tags: [authority], x-right: recovery_admin, summary: "Transfer leadership
      to another authority", parameters: [{$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {node: {type: string}}}}}},
      responses: {'200': {$ref: '#/components/responses/leadership'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/trust/authority-set:
    post: {operationId: authority.anchor, tags: [authority], x-right: owner, summary: "Sign the current set of
      authorities (needs the root key)", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [authority_set], properties: {authority_set: {type: string, description: "The signed authority set, as
      MessagePack in hex"}}}}}}, responses: {'200': {$ref: '#/components/responses/trust'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/backups:
    post: {operationId: backup.create, tags: [backup], x-right: recovery_admin, summary: "Create a backup at a
      linearizable index, which can be read in parts for one minute",
      parameters: [{$ref: '#/components/parameters/timeout'}],
      responses: {'201': {$ref: '#/components/responses/backup'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/backups/{id}:
    get: {operationId: backup.read, tags: [backup], x-right: recovery_admin, summary: "Read up to 512 KiB of a backup",
      parameters: [{$ref: '#/components/parameters/id'}, {name: offset, in: query, required: true, schema: {type: integer,
      minimum: 0}}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/piece'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/terms:
    get: {operationId: term.list, tags: [term], x-right: auditor, summary: "List the leader of each Raft term, with
      its epoch and times", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/term_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/faults:
    get: {operationId: fault.list, tags: [fault], x-right: auditor, summary: "List injected faults",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: status, in: query, schema: {type: string}, description: "\"on\" shows only active faults"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/fault_page'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: fault.allow, tags: [fault], x-right: cluster_admin, summary: "Allow fault injection (needs
      the root key), or forbid it and clear all faults",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [allowed],
      properties: {allowed: {type: boolean}, seq: {type: integer, minimum: 0, description: "To allow faults, the
      cluster's faults_seq plus one"}, signature: {type: string, description: "To allow faults, the root key's
      signature of {cluster id, seq}, in hex"}}}}}}, responses: {'200': {$ref: '#/components/responses/permit'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: fault.inject, tags: [fault], x-right: cluster_admin, summary: "Inject a temporary fault, which
      starts about one second after the response", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [kind, nodes, for], properties: {kind: {type: string, description: "The type of fault; see `rap help
      fault inject`"}, nodes: {type: array, items: {type: string}, description: "The target nodes"}, from: {type: array,
      items: {type: string}, description: "Affect only the traffic between the targets and these nodes (default: all
      other nodes)"}, one_way: {type: boolean, description: "For a partition, drop only the packets that the targets
      send"}, amount: {type: string, description: "The size of the fault, such as 50ms or 10%"}, for: {type: string,
      examples: [15m], description: "The duration, from 1s to 1h"}, reason: {type: string, description: "Reason to
      record in the audit log"}, force: {type: boolean, description: "Proceed even if no authority would be left to
      clear the fault"}}}}}}, responses: {'201': {$ref: '#/components/responses/fault'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/faults/clear:
    post: {operationId: fault.clear, tags: [fault], x-right: cluster_admin, summary: "Clear one fault or all faults on
      every reachable node", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {id: {type: string, description: "The fault to clear (default: all)"}, reason: {type: string,
      description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/cleared'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/faults/{id}:
    get: {operationId: fault.show, tags: [fault], x-right: auditor, summary: "Show a fault",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/fault'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/partitions:
    get: {operationId: partition.list, tags: [partition], x-right: auditor, summary: "List current and past partitions
      between authorities", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/partition_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/partitions/{id}:
    get: {operationId: partition.show, tags: [partition], x-right: auditor, summary: "Show a partition's authorities,
      start and resolution", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/partition'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/partitions/probe:
    post: {operationId: partition.probe, tags: [partition], x-right: recovery_admin, summary: "Query every voter, and
      return the effect of promoting this side and the statement to sign",
      parameters: [{$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/plan'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/partitions/promote:
    post: {operationId: partition.promote, tags: [partition], x-right: owner, summary: "Continue on this side of a
      partition (needs the root key)", parameters: [{$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [statement], properties: {statement: {type: string, description: "The statement, signed with the root
      key, in hex"}}}}}}, responses: {'202': {$ref: '#/components/responses/partition'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/partitions/merge:
    post: {operationId: partition.merge, tags: [partition], x-right: owner, summary: "Readmit a fenced authority and
      discard its divergent writes", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [node, epoch, rows, signature], properties: {node: {type: string}, epoch: {type: integer, minimum: 0},
      rows: {type: integer, minimum: 0, description: "The number of rows in the divergence report"}, signature: {type: string,
      description: "The root key's signature of the consent, in hex"}}}}}},
      responses: {'200': {$ref: '#/components/responses/authority'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/divergence:
    get: {operationId: divergence.list, tags: [divergence], x-right: auditor, summary: "List the divergence reports of
      fenced authorities", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/report_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/divergence/own:
    get: {operationId: divergence.own, tags: [divergence], x-right: auditor, summary: "List the divergent writes of
      this authority, if it is fenced", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/divergence_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/divergence/{id}:
    get: {operationId: divergence.show, tags: [divergence], x-right: auditor, summary: "List the log entries of a
      divergence report", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/divergence_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/splits:
    get: {operationId: split.list, tags: [split], x-right: auditor, summary: "List open and completed cluster splits",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/split_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: split.begin, tags: [split], x-right: owner, summary: "Start moving nodes into a new cluster
      (needs the root key)", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [id, name, cluster_id, root_pin, seed, nodes, signature], properties: {id: {type: string, description:
      "A new id, chosen by the caller"}, name: {type: string, description: "The name of the new cluster"},
      cluster_id: {type: string, description: "The id of the new cluster"}, root_pin: {type: string, description: "The
      SHA-256 fingerprint of the new cluster's root key, in hex"}, seed: {type: string, description: "The leaving node
      on whose host the new cluster was created"}, nodes: {type: array, items: {type: string}, description: "Up to 256
      node ids in ascending order; an element may contain several, separated by commas"}, signature: {type: string,
      description: "The root key's signature of the terms of the split, in hex"}}}}}},
      responses: {'201': {$ref: '#/components/responses/split'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/splits/{id}:
    get: {operationId: split.show, tags: [split], x-right: auditor, summary: "Show a split and its nodes",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/split'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/splits/{id}/finish:
    post: {operationId: split.finish, tags: [split], x-right: owner, summary: "Complete a split, so that its nodes
      leave (needs the root key)", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [report, signature],
      properties: {report: {type: array, items: {type: string}, description: "The output of `rap split report`, in
      parts"}, drop_resources: {type: boolean, description: "Proceed even if resources lose their last node"},
      signature: {type: string, description: "The root key's signature of the end of the split, in hex"}}}}}},
      responses: {'200': {$ref: '#/components/responses/split'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/splits/{id}/cancel:
    post: {operationId: split.cancel, tags: [split], x-right: owner, summary: "Cancel a split and keep its nodes
      (needs the root key)", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [signature],
      properties: {reason: {type: string, description: "Reason to record in the audit log"}, signature: {type: string,
      description: "The root key's signature of the end of the split, in hex"}}}}}},
      responses: {'200': {$ref: '#/components/responses/split'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/split-report:
    get: {operationId: split.report, tags: [split], x-right: owner, summary: "Create the new cluster's readiness
      report (needs its root key)", parameters: [{name: nodes, in: query, schema: {type: string}, description: "Report
      only on these nodes, as comma-separated names"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/split_report'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/trust:
    get: {operationId: trust.show, tags: [trust], x-right: auditor, summary: "Show the root and issuing CAs, expiry
      and rotation status", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/trust'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: trust.policy, tags: [trust], x-right: platform_admin, summary: "Set the lifetime of node
      certificates", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [leaf_lifetime], properties: {leaf_lifetime: {type: string, examples: [15m], description: "Lifetime of
      new certificates, from 1m to 90d; a new cluster uses 30d"}}}}}},
      responses: {'200': {$ref: '#/components/responses/cluster'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/trust/rotate:
    post: {operationId: trust.rotate, tags: [trust], x-right: owner, summary: "Rotate the root CA (needs the root key)",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [record],
      properties: {record: {type: string, description: "The record of trusted roots, signed by the owner, in hex"},
      authority_set: {type: string, description: "The authority set, signed by the root that becomes active, in hex"},
      issuers: {type: array, items: {type: string}, description: "The CA certificates of all authorities under the
      root that becomes active, as DER in hex"}, force: {type: boolean, description: "Proceed without the nodes that
      are not ready"}}}}}}, responses: {'200': {$ref: '#/components/responses/trust'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/mirror:
    get: {operationId: mirror.status, tags: [mirror], x-right: auditor, summary: "Show the state, lag, last error and
      speed of the mirror", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/mirror'},
      default: {$ref: '#/components/responses/problem'}}}
    put: {operationId: mirror.enable, tags: [mirror], x-right: platform_admin, summary: "Start replicating the cluster
      state to PostgreSQL", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [dsn], properties: {dsn: {type: string, description: "The connection string, which must not contain
      secrets"}, mode: {type: string, enum: ["async", "required"], description: "The replication mode (default: async)"},
      max_lag: {type: string, examples: [15m], description: "The lag that the mode required tolerates, from 1s to 1h"},
      allow_insecure: {type: boolean, description: "Allow a remote server without sslmode=verify-full"}, force: {type: boolean,
      description: "Skip the connection test on each authority"}}}}}},
      responses: {'200': {$ref: '#/components/responses/mirror'}, default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: mirror.disable, tags: [mirror], x-right: platform_admin, summary: "Stop replicating the
      cluster state to PostgreSQL", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/mirror'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/mirror/verify:
    post: {operationId: mirror.verify, tags: [mirror], x-right: platform_admin, summary: "Compare every row of the
      mirror with the cluster state", parameters: [{$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {preview: {type: boolean, description: "Raise no alarm, and compare even a mirror that has an alarm"}}}}}},
      responses: {'200': {$ref: '#/components/responses/comparison'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/mirror/rebuild:
    post: {operationId: mirror.rebuild, tags: [mirror], x-right: platform_admin, summary: "Rewrite the mirror from the
      cluster state and clear its alarm", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {reason: {type: string, description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/mirror'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/mesh:
    get: {operationId: mesh.show, tags: [mesh], x-right: auditor, summary: "Show the overlay settings of the cluster",
      parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/mesh'}, default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: mesh.set, tags: [mesh], x-right: platform_admin, summary: "Change the overlay settings of the
      cluster", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {overlay: {type: boolean, description: "Probe links, maintain routes and use relays"}, synthetic: {type: boolean,
      description: "Answer the test traffic of `rap node ping`"}, cut_off_after: {type: string, examples: [15m],
      description: "How long nodes keep serving without contact with an authority"}}}}}},
      responses: {'200': {$ref: '#/components/responses/mesh'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/mesh/links:
    get: {operationId: mesh.links, tags: [mesh], x-right: auditor, summary: "List the overlay links, as reported by
      the nodes at both ends", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {name: node, in: query, schema: {type: string}, description: "Show
      only links from or to this node"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/link_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/mesh/routes:
    get: {operationId: mesh.routes, tags: [mesh], x-right: auditor, summary: "List the overlay routes that the nodes
      report", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: node, in: query, schema: {type: string}, description: "Show only routes from or to this node"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/way_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/route-intents:
    get: {operationId: intent.list, tags: [intent], x-right: organization_admin, summary: "List the routing intents of
      the overlay network", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {name: q, in: query, schema: {type: string}, description: "Show only
      entries that contain these words; -word excludes a word"}, {name: sort, in: query, schema: {type: string},
      description: "Sort by name or created; -KEY reverses the order"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/intent_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: intent.create, tags: [intent], x-right: cluster_admin, summary: "Create a routing intent (an
      overlay routing policy)", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name, policy], properties: {name: {type: string}, policy: {type: string, enum: ["prefer", "avoid",
      "require", "deny", "direct"], description: "Effect of the intent on the matching paths"}, from: {type: string,
      description: "Source nodes: any (default), node:N, role:R, region:R or org:O"}, to: {type: string, description:
      "Destination: any (default), node:N, pool:P or resource:R"}, via: {type: string, description: "Paths to match:
      any (default), direct, node:N or region:R"}, qos_class: {type: string, enum: ["interactive", "reliable", "bulk",
      "droppable"], description: "QoS class of the matching traffic"}, organization_id: {type: string, description: "Organization
      of the intent (default: that of the resource in --to)"}, service_class: {type: string, enum: ["synthetic",
      "remote_workspace", "vpn_packet"], description: "Limit a deny intent to this service"}}}}}},
      responses: {'201': {$ref: '#/components/responses/intent'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/route-intents/{id}:
    get: {operationId: intent.show, tags: [intent], x-right: organization_admin, summary: "Show a routing intent",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/intent'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: intent.delete, tags: [intent], x-right: cluster_admin, summary: "Delete a routing intent",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/intent'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/route-intents/{id}/enable:
    post: {operationId: intent.enable, tags: [intent], x-right: cluster_admin, summary: "Enable a routing intent",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/intent'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/route-intents/{id}/disable:
    post: {operationId: intent.disable, tags: [intent], x-right: cluster_admin, summary: "Disable a routing intent
      without deleting it", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/intent'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/qos:
    get: {operationId: qos.list, tags: [qos], x-right: auditor, summary: "List the QoS settings of each traffic class
      on relays", parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/qos_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/qos/{id}:
    patch: {operationId: qos.set, tags: [qos], x-right: platform_admin, summary: "Change the QoS settings of a traffic
      class", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {priority: {type: integer, minimum: 0, description: "Priority from 0 to 9; lower numbers are sent
      first"}, rate: {type: integer, minimum: 0, description: "Rate limit per next hop in kbit/s, or 0 for no limit"},
      droppable: {type: boolean, description: "Drop packets early when the queue delay stays high"}, floor_permille: {type: integer,
      minimum: 0, description: "Guaranteed share, in thousandths of the traffic of higher-priority classes (0 to 500)"},
      limit_kib: {type: integer, minimum: 0, description: "Queue size per next hop in KiB (16 to 16384)"}, life: {type: string,
      examples: [15m], description: "Drop packets that have been queued for longer than this (20ms to 10s)"}}}}}},
      responses: {'200': {$ref: '#/components/responses/qos'}, default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: qos.reset, tags: [qos], x-right: platform_admin, summary: "Reset a traffic class to the
      default QoS settings", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/qos'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/egress-pools:
    get: {operationId: pool.list, tags: [pool], x-right: organization_admin, summary: "List pools",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "Show only entries that contain these words; -word
      excludes a word"}, {name: sort, in: query, schema: {type: string}, description: "Sort by name or created; -KEY
      reverses the order"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/pool_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: pool.create, tags: [pool], x-right: cluster_admin, summary: "Create a pool of nodes, any of
      which can serve a resource", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name], properties: {name: {type: string}, organization_id: {type: string, description: "Restrict the
      pool to the nodes that serve this organization"}}}}}}, responses: {'201': {$ref: '#/components/responses/pool'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/egress-pools/{id}:
    get: {operationId: pool.show, tags: [pool], x-right: organization_admin, summary: "Show a pool",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/pool'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: pool.set, tags: [pool], x-right: cluster_admin, summary: "Delegate a pool to an organization,
      or change its title", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {organization_id: {type: string,
      description: "Organization that owns the pool"}, targets: {type: array, items: {type: string}, description: "Address
      range that self-service resources may connect to, or none to end the delegation"}, title: {type: string,
      description: "Name that the members of the organization see, or none"}}}}}},
      responses: {'200': {$ref: '#/components/responses/pool'}, default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: pool.delete, tags: [pool], x-right: cluster_admin, summary: "Delete a pool",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/pool'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/egress-pools/{id}/members:
    post: {operationId: pool.add, tags: [pool], x-right: cluster_admin, summary: "Add a node to a pool, a subnet or a
      WireGuard gateway", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [node],
      properties: {node: {type: string}}}}}}, responses: {'200': {$ref: '#/components/responses/pool'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/egress-pools/{id}/members/remove:
    post: {operationId: pool.remove, tags: [pool], x-right: cluster_admin, summary: "Remove a node from a pool, a
      subnet or a WireGuard gateway", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [node],
      properties: {node: {type: string}}}}}}, responses: {'200': {$ref: '#/components/responses/pool'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/routes:
    get: {operationId: route.list, tags: [route], x-right: auditor, summary: "List this node's overlay routes and
      their next hops", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/route_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: route.open, tags: [route], x-right: cluster_admin, summary: "Open a route to a node, a
      resource or the best node of a pool", parameters: [{$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [to], properties: {to: {type: string, description: "node:ID, pool:NAME, resource:NAME or
      resource:ORG/NAME"}}}}}}, responses: {'201': {$ref: '#/components/responses/route_id'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/routes/{id}/close:
    post: {operationId: route.close, tags: [route], x-right: cluster_admin, summary: "Close a route",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/route_id'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/routes/{dst}:
    get: {operationId: route.explain, tags: [route], x-right: auditor, summary: "Show the paths to a node, their costs
      and the selected path", parameters: [{$ref: '#/components/parameters/dst'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/route'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/resources:
    get: {operationId: resource.list, tags: [resource], x-right: organization_admin, summary: "List resources",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "Show only entries that contain these words; -word
      excludes a word"}, {name: sort, in: query, schema: {type: string}, description: "Sort by name, status, protocol,
      node, target or created; -KEY reverses the order"}, {name: status, in: query, schema: {type: string},
      description: "Show only resources that are online, healthy, failing or offline"},
      {name: protocol, in: query, schema: {type: string}, description: "Show only resources with this protocol"},
      {name: label, in: query, schema: {type: string}, description: "Show only resources that have all of these labels"},
      {name: node, in: query, schema: {type: string}, description: "Show only the resources that this node serves,
      directly or in a pool"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/resource_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: resource.create, tags: [resource], x-right: organization_admin, summary: "Publish a service
      through a node or pool", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name, protocol], properties: {name: {type: string}, organization_id: {type: string, description: "Organization
      that owns the resource (default: none)"}, protocol: {type: string, description: "Protocol of the service, such
      as ssh, postgres, mysql, kubernetes, http, rdp or vnc"}, node: {type: string, description: "Node that serves the
      resource"}, pool: {type: string, description: "Pool whose nodes serve the resource, instead of --node"},
      target_ref: {type: string, description: "Address that the serving node connects to"}, credential_ref: {type: string,
      description: "Secret with which the serving node logs in: file:NAME, exec:NAME or pod:serviceaccount"},
      local_allowed: {type: boolean, description: "Allow a target on the serving node itself"}, legacy_rdp_allowed: {type: boolean,
      description: "Allow browsers to log in to an RDP server without TLS, which can expose the password"}, identity: {type: boolean,
      description: "Send the user's identity to a web application in X-Rap-User, X-Rap-Teams and X-Rap-Jwt"},
      tls_verify: {type: string, description: "How the reverse proxy verifies an https target: ca, a certificate's
      SHA-256 fingerprint, or none"}, sso_callbacks: {type: string, description: "Paths of a web application to which
      its identity provider may post a login form, or none"}, record: {type: string, enum: ["off", "try", "must"],
      description: "Session recording for all users; a grant can only make it stricter"}, labels: {type: array,
      items: {type: string}, description: "Label by which grants select the resource, such as env=prod"}}}}}},
      responses: {'201': {$ref: '#/components/responses/resource'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/resources/{id}:
    get: {operationId: resource.show, tags: [resource], x-right: organization_admin, summary: "Show a resource",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/resource'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: resource.set, tags: [resource], x-right: organization_admin, summary: "Change a resource's
      protocol, serving node, target or other settings", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {protocol: {type: string,
      description: "Protocol of the service, such as ssh, postgres, mysql, kubernetes, http, rdp or vnc"}, node: {type: string,
      description: "Node that serves the resource"}, pool: {type: string, description: "Pool whose nodes serve the
      resource, instead of --node"}, target_ref: {type: string, description: "Address that the serving node connects
      to"}, credential_ref: {type: string, description: "Secret with which the serving node logs in: file:NAME,
      exec:NAME, pod:serviceaccount or none"}, local_allowed: {type: boolean, description: "Allow a target on the
      serving node itself"}, legacy_rdp_allowed: {type: boolean, description: "Allow browsers to log in to an RDP
      server without TLS, which can expose the password"}, identity: {type: boolean, description: "Send the user's
      identity to a web application in X-Rap-User, X-Rap-Teams and X-Rap-Jwt"}, tls_verify: {type: string,
      description: "How the reverse proxy verifies an https target: ca, a certificate's SHA-256 fingerprint, or none"},
      sso_callbacks: {type: string, description: "Paths of a web application to which its identity provider may post a
      login form, or none"}, record: {type: string, enum: ["off", "try", "must"], description: "Session recording for
      all users; a grant can only make it stricter"}}}}}},
      responses: {'200': {$ref: '#/components/responses/resource'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: resource.delete, tags: [resource], x-right: organization_admin, summary: "Delete a resource
      and its grants", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/resource'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/jwks/{id}:
    get: {operationId: resource.jwks, tags: [resource], x-right: auditor, summary: "Print the public keys that verify
      a web application's X-Rap-Jwt header", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/jwks'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/resources/{id}/purpose:
    post: {operationId: resource.describe, tags: [resource], x-right: organization_admin, summary: "Set the one-line
      description that users see for a resource", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [purpose],
      properties: {purpose: {type: string}}}}}}, responses: {'200': {$ref: '#/components/responses/resource'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/resources/{id}/labels:
    post: {operationId: resource.label, tags: [resource], x-right: cluster_admin, summary: "Set or remove labels of a
      resource", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {labels: {type: array, items: {type: string}, description: "KEY=VALUE sets a label, and KEY- removes
      it"}, replace: {type: boolean, description: "Remove all labels that the command does not set"}}}}}},
      responses: {'200': {$ref: '#/components/responses/resource'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/resources/{id}/check:
    post: {operationId: resource.check, tags: [resource], x-right: cluster_admin, summary: "Turn the health check of a
      resource on or off", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {every: {type: string,
      examples: [15m], description: "Interval between checks, from 2s to 1h (default: 30s)"}, off: {type: boolean,
      description: "Remove the health check"}}}}}}, responses: {'200': {$ref: '#/components/responses/resource'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/users:
    get: {operationId: user.list, tags: [user], x-right: organization_admin, summary: "List users",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "Show only entries that contain these words; -word
      excludes a word"}, {name: sort, in: query, schema: {type: string}, description: "Sort by name, status or
      created; -KEY reverses the order"}, {name: status, in: query, schema: {type: string, enum: ["active", "invited",
      "disabled"]}, description: "Show only users with this status; active includes invited"},
      {name: team, in: query, schema: {type: string}, description: "Show only the members of this team"},
      {name: role, in: query, schema: {type: string}, description: "Show only users with this role, such as owner or
      auditor"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/user_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: user.create, tags: [user], x-right: organization_admin, summary: "Create a user and an invite
      code", parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [name, code_hash],
      properties: {name: {type: string}, code_hash: {type: string, description: "The SHA-256 hash of
      \"rap-login-code\" and the 16 characters of the invite code, in hex. If the local admin socket is read-only, the
      hash of the code's key (see docs/reference/api.md)"}, ttl: {type: string, examples: [15m], description: "The
      lifetime of the code, such as 30m, 8h or 30d"}, role: {type: string, description: "An administrator role for the
      user"}, organization_id: {type: string, description: "The organization in which the role applies"}, robot: {type: boolean,
      description: "Make the code a service account key, which can log in repeatedly for up to 12 hours each time"}}}}}},
      responses: {'201': {$ref: '#/components/responses/user'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}:
    get: {operationId: user.show, tags: [user], x-right: organization_admin, summary: "Show a user",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/user'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/code:
    post: {operationId: user.code, tags: [user], x-right: organization_admin, summary: "Create an invite code for
      another device of a user", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [code_hash],
      properties: {code_hash: {type: string, description: "The hash of the invite code, as in user.create"}, ttl: {type: string,
      examples: [15m], description: "The lifetime of the code, such as 30m, 8h or 30d"}, robot: {type: boolean,
      description: "Make the code a service account key, as in user.create"}}}}}},
      responses: {'200': {$ref: '#/components/responses/user'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/reset:
    post: {operationId: user.reset, tags: [user], x-right: organization_admin, summary: "Revoke all credentials of a
      user and create a new invite code", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [code_hash],
      properties: {code_hash: {type: string, description: "The hash of the invite code, as in user.create"}, ttl: {type: string,
      examples: [15m], description: "The lifetime of the code, such as 30m, 8h or 30d"}}}}}},
      responses: {'200': {$ref: '#/components/responses/user'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/roles:
    post: {operationId: user.role_add, tags: [user], x-right: organization_admin, summary: "Add a role to a user",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [role], properties: {role: {type: string, description: "owner, platform_admin, cluster_admin,
      recovery_admin, auditor or recording_viewer; with an organization, organization_admin or organization_user"},
      organization_id: {type: string, description: "The organization in which the role applies"}}}}}},
      responses: {'200': {$ref: '#/components/responses/user'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/roles/remove:
    post: {operationId: user.role_remove, tags: [user], x-right: organization_admin, summary: "Remove a role from a
      user", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [role], properties: {role: {type: string, description: "The role to remove"}, organization_id: {type: string,
      description: "The organization in which the role applies"}}}}}},
      responses: {'200': {$ref: '#/components/responses/user'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/disable:
    post: {operationId: user.disable, tags: [user], x-right: organization_admin, summary: "Suspend a user and close
      their sessions", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/user'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/enable:
    post: {operationId: user.enable, tags: [user], x-right: organization_admin, summary: "Enable a disabled user",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {reason: {type: string, description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/user'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/remove:
    post: {operationId: user.remove, tags: [user], x-right: organization_admin, summary: "Delete a user with their
      devices and grants", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/user'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/unlink:
    post: {operationId: user.unlink, tags: [user], x-right: cluster_admin, summary: "Remove the SSO accounts that are
      linked to a user", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {provider: {type: string,
      description: "Remove only the accounts at this identity provider"}}}}}},
      responses: {'200': {$ref: '#/components/responses/user'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/users/readmit:
    post: {operationId: user.readmit, tags: [user], x-right: cluster_admin, summary: "Allow a removed user to log in
      through SSO again, as a new user", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [login], properties: {login: {type: string, description: "The name of the removed user"}}}}}},
      responses: {'200': {$ref: '#/components/responses/user'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/renumber:
    post: {operationId: user.renumber, tags: [user], x-right: cluster_admin, summary: "Give a user's personal Unix
      account a new name and UID", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/user'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/teams:
    get: {operationId: team.list, tags: [team], x-right: auditor, summary: "List teams",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "Show only entries that contain these words; -word
      excludes a word"}, {name: sort, in: query, schema: {type: string}, description: "Sort by name, members or
      created; -KEY reverses the order"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/team_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: team.create, tags: [team], x-right: cluster_admin, summary: "Create a team of users who share
      grants", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name], properties: {name: {type: string}, idp: {type: string, description: "Synchronize the members
      from this identity provider"}, group: {type: string, description: "With --from, the provider's group to
      synchronize (default: every account of the provider)"}}}}}},
      responses: {'201': {$ref: '#/components/responses/team'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/teams/{id}:
    get: {operationId: team.show, tags: [team], x-right: auditor, summary: "Show a team and its members",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/team'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: team.set, tags: [team], x-right: cluster_admin, summary: "Set where a team is notified of the
      access requests that it reviews", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [notify],
      properties: {notify: {type: string, description: "mailto:ADDRESS, file:NAME for a webhook, or none"}}}}}},
      responses: {'200': {$ref: '#/components/responses/team'}, default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: team.delete, tags: [team], x-right: cluster_admin, summary: "Delete a team and its grants",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/team'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/teams/{id}/members:
    post: {operationId: team.add, tags: [team], x-right: cluster_admin, summary: "Add users to a team",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [user], properties: {user: {type: string}}}}}},
      responses: {'200': {$ref: '#/components/responses/team'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/teams/{id}/members/remove:
    post: {operationId: team.remove, tags: [team], x-right: cluster_admin, summary: "Remove users from a team",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [user], properties: {user: {type: string}}}}}},
      responses: {'200': {$ref: '#/components/responses/team'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/idps:
    get: {operationId: idp.list, tags: [idp], x-right: auditor, summary: "List the identity providers for single
      sign-on", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "Show only entries that contain these words; -word
      excludes a word"}, {name: sort, in: query, schema: {type: string}, description: "Sort by name or created; -KEY
      reverses the order"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/idp_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: idp.create, tags: [idp], x-right: platform_admin, summary: "Add an OIDC provider for single
      sign-on (SSO), CI jobs or hosts", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name], properties: {name: {type: string}, issuer: {type: string, description: "OIDC issuer URL,
      exactly as the provider reports it (the CLI knows those of GitHub and gitlab.com)"}, client_id: {type: string,
      description: "Client id of this cluster at the provider; required for SSO"}, ca: {type: string, description: "CA
      certificate of the provider, if the hosts do not trust it (in the API, the PEM text in Base64)"},
      local_allowed: {type: boolean, description: "Allow a provider that runs on an authority's own host"}, type: {type: string,
      description: "For users: generic, entra, google, okta, keycloak, gitlab, authentik or dex, which selects the
      defaults of the next four options. For CI jobs and hosts: github-actions, gitlab-ci, kubernetes or platform"},
      scopes: {type: string, description: "Scopes to request, separated by commas or spaces"}, groups_claim: {type: string,
      description: "Claim of the ID token that lists the groups, such as roles or realm_access.roles"},
      username_claim: {type: string, description: "Claim of the ID token from which the name of a new user is derived"},
      auth_params: {type: string, description: "Extra parameters of the authorization request, as in a URL (a=1&b=2),
      or none"}}}}}}, responses: {'201': {$ref: '#/components/responses/idp'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/idps/{id}:
    get: {operationId: idp.show, tags: [idp], x-right: auditor, summary: "Show an identity provider",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/idp'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: idp.set, tags: [idp], x-right: platform_admin, summary: "Change the settings of an identity
      provider", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {client_id: {type: string, description: "New client id of this cluster at the provider"}, ca: {type: string,
      description: "CA certificate of the provider (in the API, the PEM text in Base64), or none for the CAs of the
      host"}, local_allowed: {type: boolean, description: "Allow a provider that runs on an authority's own host"},
      type: {type: string, description: "For users: generic, entra, google, okta, keycloak, gitlab, authentik or dex,
      which selects the defaults of the next four options. For CI jobs and hosts: github-actions, gitlab-ci,
      kubernetes or platform"}, scopes: {type: string, description: "Scopes to request, separated by commas or spaces"},
      groups_claim: {type: string, description: "Claim of the ID token that lists the groups, such as roles or
      realm_access.roles"}, username_claim: {type: string, description: "Claim of the ID token from which the name of
      a new user is derived"}, auth_params: {type: string, description: "Extra parameters of the authorization
      request, as in a URL (a=1&b=2), or none"}}}}}}, responses: {'200': {$ref: '#/components/responses/idp'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: idp.delete, tags: [idp], x-right: platform_admin, summary: "Delete an identity provider and
      end the logins made through it", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/idp'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/idps/{id}/secret:
    post: {operationId: idp.secret_set, tags: [idp], x-right: platform_admin, summary: "Store the client secret of an
      identity provider on the authority that answers; the secret is not replicated",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {secret: {type: string, description: "The client secret; if it is absent, the stored secret is
      removed"}}}}}}, responses: {'200': {$ref: '#/components/responses/idp_secret'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/idps/{id}/trial:
    post: {operationId: idp.trial, tags: [idp], x-right: platform_admin, summary: "Exchange an authorization code with
      the settings of the authority that answers, without logging anyone in",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [code, verifier, redirect], properties: {code: {type: string, description: "The authorization code
      from the provider"}, verifier: {type: string, description: "The PKCE code verifier (RFC 7636)"}, redirect: {type: string,
      description: "The redirect URI to which the provider sent the code"}}}}}},
      responses: {'200': {$ref: '#/components/responses/idp_trial'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/idps/{id}/keys:
    get: {operationId: idp.keys, tags: [idp], x-right: auditor, summary: "List a provider's signing keys and the
      authorities that saw them", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/idp_key_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: idp.keys_confirm, tags: [idp], x-right: platform_admin, summary: "Confirm the signing keys of
      a provider that a quorum of authorities cannot reach", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [sign_in_url, keys],
      properties: {sign_in_url: {type: string, description: "The provider's login URL"}, keys: {type: array,
      items: {type: string}, description: "For each key, its key id, a space, and the key as DER in hex"}}}}}},
      responses: {'200': {$ref: '#/components/responses/idp'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/idps/{id}/scim:
    post: {operationId: idp.scim_enable, tags: [idp], x-right: platform_admin, summary: "Turn on SCIM for an identity
      provider, or replace its bearer token", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [token_hash],
      properties: {token_hash: {type: string, description: "The SHA-256 hash of the token's text, in hex. The token
      must have 256 random bits"}}}}}}, responses: {'200': {$ref: '#/components/responses/idp'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: idp.scim_disable, tags: [idp], x-right: platform_admin, summary: "Turn off SCIM for an
      identity provider; its directory stays, and deactivated users stay blocked",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/idp'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/idps/{id}/unblock:
    post: {operationId: idp.unblock, tags: [idp], x-right: platform_admin, summary: "Undo the recent SCIM
      deactivations of an identity provider", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [since],
      properties: {since: {type: string, examples: [15m], description: "Undo the deactivations and deletions of this
      period, such as 2h"}}}}}}, responses: {'200': {$ref: '#/components/responses/idp_unblocked'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/peers:
    get: {operationId: peer.list, tags: [peer], x-right: auditor, summary: "List the clusters that this cluster is
      peered with", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "Show only entries that contain these words; -word
      excludes a word"}, {name: sort, in: query, schema: {type: string}, description: "Sort by name or created; -KEY
      reverses the order"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/peer_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: peer.accept, tags: [peer], x-right: platform_admin, summary: "Accept another cluster's offer
      and admit its users as guests", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [terms, signature, claim], properties: {terms: {type: string, description: "The terms of the peering,
      in hex"}, signature: {type: string, description: "The signature of the terms by the root key, in hex"}, claim: {type: string,
      description: "This cluster's identity, signed with the offer's secret, in hex"}}}}}},
      responses: {'201': {$ref: '#/components/responses/peer'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/peers/{id}:
    get: {operationId: peer.show, tags: [peer], x-right: auditor, summary: "Show a peer",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/peer'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: peer.remove, tags: [peer], x-right: cluster_admin, summary: "End a peering and close the
      sessions of its guests", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/peer'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/peer-offers:
    post: {operationId: peer.offer, tags: [peer], x-right: platform_admin, summary: "Offer to export teams to another
      cluster", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name, teams, offer_key], properties: {name: {type: string}, teams: {type: array,
      items: {type: string}, description: "The names of the teams to export"}, offer_key: {type: string, description:
      "The public key of the offer's secret, in hex"}}}}}},
      responses: {'201': {$ref: '#/components/responses/peer_offer'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/login/peer:
    post: {operationId: login.peer, tags: [login], x-right: self, summary: "Wait for changes to the users that this
      cluster exports; only a peer's authority may call this (HTTPS only)",
      parameters: [{$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [request],
      properties: {request: {type: array, items: {type: string}, description: "The signed request in Base64url, cut
      into pieces"}}}}}}, responses: {'200': {$ref: '#/components/responses/peer_poll'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/person:
    get: {operationId: person.show, tags: [person], x-right: self, summary: "Show the calling user, their roles and
      the methods that they may call", parameters: [{name: logout, in: query, schema: {type: string}, description: "If
      the login has expired or the user is disabled, identify the device instead of refusing"},
      {name: resources_cursor, in: query, schema: {type: string}, description: "Continue the list of resources after
      the page that returned this value"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/person'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/person/terminal:
    get: {operationId: person.terminal, tags: [person], x-right: self, summary: "Open a shell on a resource for this
      authority's web console (HTTPS only)", parameters: [{$ref: '#/components/parameters/timeout'}],
      responses: {'101': {description: A WebSocket}, default: {$ref: '#/components/responses/problem'}}}
  /v1/login/chain:
    get: {operationId: login.chain, tags: [login], x-right: self, summary: "Get the certificate chain of the authority
      that answers over HTTPS; any device may call this", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/login'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/login/root:
    post: {operationId: login.root, tags: [login], x-right: self, summary: "Get the root certificate of the cluster
      that created an invite code, with a proof (HTTPS only)",
      parameters: [{$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [code_id],
      properties: {code_id: {type: string, description: "The HMAC-SHA-256 of \"rap-code-id\", keyed with the hash of
      the code, in hex"}}}}}}, responses: {'200': {$ref: '#/components/responses/login'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/login:
    post: {operationId: login.device, tags: [login], x-right: self, summary: "Log in on the signing device with an
      invite code (HTTPS only)", parameters: [{$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [code_hash, signature], properties: {code_hash: {type: string, description: "The hash of the invite
      code, as in user.create"}, signature: {type: string, description: "The signature by the device key, in hex"},
      name: {type: string, description: "The name of the device"}, code_key: {type: string, description: "If the local
      admin socket is read-only, the public key of the code, in hex"}, code_signature: {type: string, description: "The
      signature by code_key, in hex"}, for: {type: string, examples: [15m], description: "The lifetime of the login,
      such as 30d (default: no expiry)"}}}}}}, responses: {'200': {$ref: '#/components/responses/device'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/login/factor:
    post: {operationId: login.factor, tags: [login], x-right: self, summary: "Log in on the signing device with a
      passkey, a recovery code, or a password and a TOTP code, sent in the headers Rap-Touch and Rap-Totp (HTTPS only)",
      parameters: [{$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {name: {type: string,
      description: "The name of the device"}, login: {type: string, description: "The user name, which a passkey does
      not need"}, for: {type: string, examples: [15m], description: "The lifetime of the login, such as 30d (default:
      12h)"}}}}}}, responses: {'200': {$ref: '#/components/responses/device'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/login/providers:
    get: {operationId: login.providers, tags: [login], x-right: self, summary: "List the identity providers for single
      sign-on; any device may call this", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/providers'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/login/provider:
    post: {operationId: login.provider, tags: [login], x-right: self, summary: "Log in on the signing device through
      an identity provider, whose ID token must name the device key (HTTPS only)",
      parameters: [{$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [idp, code, verifier,
      redirect], properties: {idp: {type: string, description: "The name of the provider"}, code: {type: string,
      description: "The authorization code from the provider"}, verifier: {type: string, description: "The PKCE code
      verifier (RFC 7636)"}, redirect: {type: string, description: "The redirect URI to which the provider sent the
      code"}, name: {type: string, description: "The name of the device"}}}}}},
      responses: {'200': {$ref: '#/components/responses/device'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/login/token:
    post: {operationId: login.token, tags: [login], x-right: self, summary: "Exchange an authorization code for an ID
      token. With the prefix \"provider.\" in Rap-Touch, the token confirms the request whose hash is its nonce (HTTPS
      only)", parameters: [{$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [idp, code, verifier,
      redirect], properties: {idp: {type: string, description: "The name of the provider"}, code: {type: string,
      description: "The authorization code from the provider"}, verifier: {type: string, description: "The PKCE code
      verifier (RFC 7636)"}, redirect: {type: string, description: "The redirect URI to which the provider sent the
      code"}}}}}}, responses: {'200': {$ref: '#/components/responses/id_token'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/login/renew:
    post: {operationId: login.renew, tags: [login], x-right: self, summary: "Renew an SSO login, if the provider still
      accepts the user (HTTPS only)", parameters: [{$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [refresh], properties: {refresh: {type: string, description: "The refresh token from the login; the
      response may contain a new one"}, scopes: {type: string, description: "The granted scopes, from the last
      response that had this member"}}}}}}, responses: {'200': {$ref: '#/components/responses/device'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/login/poll:
    post: {operationId: login.poll, tags: [login], x-right: self, summary: "Ask a signed-in user to approve the
      signing device; repeat this request every second until it is decided (HTTPS only)",
      parameters: [{$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [id, tag, root, name,
      system], properties: {id: {type: string, description: "The id that is derived from the approval code, in hex"},
      tag: {type: string, description: "The MAC that binds the device key and the other members to the approval code,
      in hex"}, root: {type: string, description: "The fingerprint of the root certificate that the device will trust,
      in hex"}, name: {type: string, description: "The name of the device"}, system: {type: string, description: "The
      operating system of the device"}, for: {type: string, examples: [15m], description: "The requested lifetime of
      the login, at most 30d"}, cancel: {type: boolean, description: "Withdraw the request"}}}}}},
      responses: {'200': {$ref: '#/components/responses/login_status'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/person/login-requests/{id}:
    get: {operationId: login_request.show, tags: [login_request], x-right: self, summary: "Show the device that waits
      with this approval code", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/login_request'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/person/login-requests/{id}/deny:
    post: {operationId: login_request.deny, tags: [login_request], x-right: self, summary: "Deny the device that waits
      with this approval code", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/login_request'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/person/logins:
    post: {operationId: login_request.approve, tags: [login_request], x-right: self, summary: "Log in a waiting device
      as the calling user", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [public_key, proof, name], properties: {public_key: {type: string, description: "The key of the
      waiting device, in hex"}, proof: {type: string, description: "The MAC by which that device recognizes the
      approval, in hex"}, name: {type: string, description: "The name of the device"}, address: {type: string,
      description: "The address that the user saw, for the audit log"}, for: {type: string, examples: [15m],
      description: "The lifetime of the login, at most 30d (default: until the caller's login expires)"}}}}}},
      responses: {'201': {$ref: '#/components/responses/device'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/devices:
    get: {operationId: device.list, tags: [device], x-right: organization_admin, summary: "List the devices that users
      have logged in on", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {name: q, in: query, schema: {type: string}, description: "Show only
      entries that contain these words; -word excludes a word"}, {name: sort, in: query, schema: {type: string},
      description: "Sort by user, name, status, expires or created; -KEY reverses the order"},
      {name: user, in: query, schema: {type: string}, description: "Show only this user's devices"},
      {name: status, in: query, schema: {type: string, enum: ["active", "expired", "revoked"]}, description: "Show
      only devices with this status"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/device_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/devices/{id}:
    get: {operationId: device.show, tags: [device], x-right: organization_admin, summary: "Show a device",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/device'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/devices/{id}/revoke:
    post: {operationId: device.revoke, tags: [device], x-right: organization_admin, summary: "Revoke a lost or stolen
      device and close its sessions", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/device'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/devices/{id}/accredit:
    post: {operationId: device.accredit, tags: [device], x-right: organization_admin, summary: "Mark a device as
      trusted, which skips step-up authentication", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/device'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/devices/{id}/approve:
    post: {operationId: device.approve, tags: [device], x-right: cluster_admin, summary: "Approve a computer for
      grants that require an approved device", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [fingerprint],
      properties: {fingerprint: {type: string, description: "The first 16 to 64 hex digits of the fingerprint of the
      node's key"}, reason: {type: string, description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/device_approval'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/devices/{id}/unapprove:
    post: {operationId: device.unapprove, tags: [device], x-right: cluster_admin, summary: "Withdraw a computer's
      approval and close the sessions that need it", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/device_approval'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/person/devices:
    post: {operationId: device.add, tags: [device], x-right: self, summary: "Add a device that uses a WireGuard app",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [name, public_key],
      properties: {name: {type: string, description: "The name of the device"}, public_key: {type: string,
      description: "The device's WireGuard public key, in base64"}, gateway: {type: string, description: "The gateway
      that the device uses, or one of its members (default: the only one)"}, exit: {type: string, description: "Route
      the device's internet traffic and DNS queries through this exit node"}, for: {type: string, examples: [15m],
      description: "Time until the device expires, at most 30d (default: 12h)"}}}}}},
      responses: {'201': {$ref: '#/components/responses/wireguard_device'},
      default: {$ref: '#/components/responses/problem'}}}
    get: {operationId: device.mine, tags: [device], x-right: self, summary: "List your WireGuard devices",
      parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/wireguard_device_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/person/devices/{id}/renew:
    post: {operationId: device.renew, tags: [device], x-right: self, summary: "Renew one of your WireGuard devices",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {for: {type: string, examples: [15m], description: "Time until the device expires, at most 30d
      (default: 12h)"}}}}}}, responses: {'200': {$ref: '#/components/responses/wireguard_device'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/person/devices/{id}:
    delete: {operationId: device.remove, tags: [device], x-right: self, summary: "Revoke one of your WireGuard devices",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/wireguard_device'},
      default: {$ref: '#/components/responses/problem'}}}
    get: {operationId: device.config, tags: [device], x-right: self, summary: "Show the current settings of one of
      your WireGuard devices", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/wireguard_device'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/person/gateways:
    get: {operationId: device.gateways, tags: [device], x-right: self, summary: "List the WireGuard gateways",
      parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/wireguard_gateway_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/robots:
    post: {operationId: robot.create, tags: [robot], x-right: cluster_admin, summary: "Create a service account with a
      rule for the OIDC tokens of CI jobs", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name, provider, claims], properties: {name: {type: string, description: "The user name of the service
      account"}, role: {type: string, description: "An administrator role for the service account"}, organization_id: {type: string,
      description: "The organization in which the role applies"}, provider: {type: string, description: "The identity
      provider that issues the tokens of the jobs"}, claims: {type: array, items: {type: string}, description: "The
      conditions on the token, as NAME=VALUE"}, unbound: {type: boolean, description: "Also accept a token whose
      audience names only the cluster"}, max_login: {type: string, examples: [15m], description: "The longest lifetime
      of a job's login (default and maximum: 12h)"}, ttl: {type: string, examples: [15m], description: "The lifetime
      of the rule (default: no expiry)"}}}}}}, responses: {'201': {$ref: '#/components/responses/robot'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/rules:
    post: {operationId: robot.rule_add, tags: [robot], x-right: cluster_admin, summary: "Let CI jobs log in as an
      existing user with their OIDC token", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [provider, claims],
      properties: {provider: {type: string, description: "The identity provider that issues the tokens of the jobs"},
      claims: {type: array, items: {type: string}, description: "The conditions on the token, as NAME=VALUE"},
      unbound: {type: boolean, description: "Also accept a token whose audience names only the cluster"}, max_login: {type: string,
      examples: [15m], description: "The longest lifetime of a job's login (default and maximum: 12h)"}, ttl: {type: string,
      examples: [15m], description: "The lifetime of the rule (default: no expiry)"}}}}}},
      responses: {'201': {$ref: '#/components/responses/robot'}, default: {$ref: '#/components/responses/problem'}}}
    get: {operationId: robot.rules, tags: [robot], x-right: auditor, summary: "List the OIDC rules of a service
      account", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/robot_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/robot-rules/{id}:
    delete: {operationId: robot.revoke, tags: [robot], x-right: cluster_admin, summary: "Delete an OIDC rule of a
      service account and log out its jobs", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/robot'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/login/job:
    post: {operationId: login.job, tags: [login], x-right: self, summary: "Log in on the signing device as a service
      account, with the OIDC token of a CI job (HTTPS only)", parameters: [{$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [rule, token], properties: {rule: {type: string, description: "The id of the rule that admits the job"},
      token: {type: string, description: "The OIDC token"}, for: {type: string, examples: [15m], description: "The
      lifetime of the login, which the rule limits (default: 1h)"}}}}}},
      responses: {'200': {$ref: '#/components/responses/device'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/computers:
    post: {operationId: computer.admit, tags: [computer], x-right: self, summary: "Allow the signing device to join as
      a client node, which uses resources and serves none",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [secret_hash],
      properties: {secret_hash: {type: string, description: "The SHA-256 hash of the secret of the client's join
      token, in hex"}, node_id: {type: string, description: "The client's existing node, which is kept if it belongs
      to the same user"}, node_proof: {type: string, description: "That node's signature over its id and the device's
      public key, in hex"}}}}}}, responses: {'201': {$ref: '#/components/responses/computer'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/factors:
    get: {operationId: factor.list, tags: [factor], x-right: self, summary: "List your passkeys, password and recovery
      codes", parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/factor_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: factor.add, tags: [factor], x-right: self, summary: "Enrol a passkey or password, for step-up
      authentication and for logins on new devices", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [kind, public_key], properties: {kind: {type: string, description: "passkey or password; a password
      replaces the previous one"}, name: {type: string, description: "Your name for the factor"}, public_key: {type: string,
      description: "The public key in hex: DER for a passkey, 32 bytes for a password"}, credential_id: {type: string,
      description: "The credential id of a passkey, in hex"}, site: {type: string, description: "The site whose page
      created the passkey"}, sealed: {type: string, description: "With a password, the TOTP secret encrypted with that
      password, in hex"}}}}}}, responses: {'201': {$ref: '#/components/responses/factor'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/factors/codes:
    post: {operationId: factor.codes, tags: [factor], x-right: self, summary: "Replace all of your recovery codes",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [public_keys],
      properties: {public_keys: {type: array, items: {type: string}, description: "The public keys of the ten codes,
      in hex"}}}}}}, responses: {'200': {$ref: '#/components/responses/codes'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/factors/{id}/remove:
    post: {operationId: factor.remove, tags: [factor], x-right: self, summary: "Remove one of your passkeys, passwords
      or recovery codes", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/factor'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/grants:
    get: {operationId: grant.list, tags: [grant], x-right: organization_admin, summary: "List grants",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "Show only entries that contain these words; -word
      excludes a word"}, {name: sort, in: query, schema: {type: string}, description: "Sort by name, subject,
      resource, expires or created; -KEY reverses the order"}, {name: user, in: query, schema: {type: string},
      description: "Show only this user's own grants"}, {name: team, in: query, schema: {type: string}, description: "Show
      only this team's grants"}, {name: resource, in: query, schema: {type: string}, description: "Show only the
      grants that name this resource; `rap grant who` includes wildcards"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/grant_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: grant.create, tags: [grant], x-right: organization_admin, summary: "Grant access to a resource",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {user: {type: string,
      description: "Grant access to this user or service account"}, team: {type: string, description: "Grant access to
      the members of this team"}, node: {type: string, description: "Grant access to root on this node"}, group: {type: string,
      description: "Grant access to root on every node of this group"}, network: {type: string, description: "Grant
      access to the hosts of this subnet, through its subnet routers"}, resource: {type: string, description: "Resource
      name, or a wildcard such as 'web-*' that also matches resources created later"}, labels: {type: array,
      items: {type: string}, description: "Grant access to the resources that have all of these labels"}, protocol: {type: array,
      items: {type: string}, description: "Cover the resources with these protocols, such as ssh,http, or any
      (default: see below)"}, name: {type: string, description: "Name of the grant, which also allows several grants
      for one subject, resource and account"}, login: {type: string, description: "Unix accounts for keyless SSH, such
      as dev,root, or none"}, db_role: {type: string, description: "Database roles, such as readonly,app, or none to
      allow no database login"}, kube_group: {type: string, description: "Kubernetes groups, such as viewers,team:dev,
      or none"}, to: {type: array, items: {type: string}, description: "Allow only these addresses and ports of a
      subnet, such as 10.20.3.0/24:22,443 (default: all)"}, for: {type: string, examples: [15m], description: "Lifetime
      of the grant, counted from its creation (default: no expiry)"}, until: {type: string, description: "Expiry with
      a time zone, such as 2027-03-31T18:00:00Z, instead of --for"}, max_session: {type: string, examples: [15m],
      description: "Maximum length of a session (default: no limit)"}, clipboard: {type: string, description: "Restrict
      the clipboard of browser desktops to in, out or none (default: both directions)"}, hours: {type: string,
      description: "Schedule, such as \"mon-fri 08:00-18:00 Europe/Berlin\" (default: always)"}, approval: {type: boolean,
      description: "Require an access request, which an administrator approves with `rap access approve`"},
      reviewers: {type: string, description: "Require an access request, which this team's members can approve; with
      admins, only administrators can"}, confirm: {type: string, examples: [15m], description: "Allow new connections
      only for this time after the user confirms with a factor (1m to 24h)"}, devices: {type: string, description: "Allow
      only computers that an administrator has approved (default: any device)"}, wireguard: {type: string,
      enum: ["allow", "deny"], description: "Whether WireGuard devices can use the grant (default: allow)"}, record: {type: string,
      enum: ["off", "try", "must"], description: "Session recording; with must, a session that cannot be recorded is
      refused (default: off)"}}}}}}, responses: {'201': {$ref: '#/components/responses/grant'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/grants/{id}:
    patch: {operationId: grant.set, tags: [grant], x-right: organization_admin, summary: "Change a grant and keep the
      sessions that it still allows", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {name: {type: string,
      description: "New name of the grant"}, resource: {type: string, description: "Resource name or wildcard that the
      grant covers from now on"}, labels: {type: array, items: {type: string}, description: "Cover the resources that
      have all of these labels; replaces the grant's labels"}, protocol: {type: array, items: {type: string},
      description: "Cover the resources with these protocols, such as ssh,http, or any"}, login: {type: string,
      description: "Unix accounts for keyless SSH, such as dev,root, or none"}, db_role: {type: string, description: "Database
      roles, such as readonly,app, or none to allow no database login"}, kube_group: {type: string, description: "Kubernetes
      groups, such as viewers,team:dev, or none"}, to: {type: array, items: {type: string}, description: "Allow only
      these addresses and ports of a subnet; replaces the grant's rules"}, for: {type: string, examples: [15m],
      description: "Remaining lifetime of the grant, counted from now"}, until: {type: string, description: "Expiry
      with a time zone, such as 2027-03-31T18:00:00Z, instead of --for"}, max_session: {type: string, examples: [15m],
      description: "Maximum length of a session"}, clipboard: {type: string, description: "Restrict the clipboard of
      browser desktops to in, out or none"}, hours: {type: string, description: "Schedule, such as \"mon-fri
      08:00-18:00 Europe/Berlin\""}, approval: {type: boolean, description: "Require an approved access request; off
      also removes the reviewers"}, reviewers: {type: string, description: "Require an access request, which this
      team's members can approve; with admins, only administrators can"}, record: {type: string, enum: ["off", "try",
      "must"], description: "Session recording"}, confirm: {type: string, examples: [15m], description: "Allow new
      connections only for this time after the user confirms with a factor (1m to 24h)"}, devices: {type: string,
      description: "Allow only computers that an administrator has approved"}, wireguard: {type: string,
      enum: ["allow", "deny"], description: "Whether WireGuard devices can use the grant"}, unset: {type: array,
      items: {type: string}, description: "Restore the default of an option, such as hours or for; approval removes
      the need for a request"}}}}}}, responses: {'200': {$ref: '#/components/responses/grant'},
      default: {$ref: '#/components/responses/problem'}}}
    get: {operationId: grant.show, tags: [grant], x-right: organization_admin, summary: "Show a grant",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/grant'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: grant.delete, tags: [grant], x-right: organization_admin, summary: "Delete a grant and close
      the sessions that depend on it", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/grant'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/resources/{id}/who:
    get: {operationId: grant.who, tags: [grant], x-right: organization_admin, summary: "List who can use a resource,
      and through which grant", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/who_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/access:
    get: {operationId: user.access, tags: [user], x-right: organization_admin, summary: "List the resources that a
      user can use, and through which grants", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/user_access_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/policy:
    get: {operationId: policy.show, tags: [policy], x-right: auditor, summary: "Show all users, teams, node roles,
      pools, subnets, resources and grants at one revision", parameters: [{$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/policy'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/policy/plans:
    post: {operationId: policy.upload, tags: [policy], x-right: auditor, summary: "Send a part of a plan to the
      leader, which keeps the plan for ten minutes", parameters: [{$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [sha256, data], properties: {sha256: {type: string, description: "The SHA-256 hash of the whole plan,
      in hex"}, offset: {type: integer, minimum: 0, description: "The position of this part in the plan"}, data: {type: array,
      items: {type: string}, description: "Consecutive pieces of the plan, each in base64url"}}}}}},
      responses: {'200': {$ref: '#/components/responses/policy_upload'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/policy/preview:
    post: {operationId: policy.preview, tags: [policy], x-right: auditor, summary: "Apply an uploaded plan to a copy
      of the state, and report the access changes and failed tests",
      parameters: [{$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [sha256],
      properties: {sha256: {type: string, description: "The SHA-256 hash of the plan, in hex"}, continues: {type: boolean,
      description: "The plan is a further step, for the copy that the previous step changed"}, prepare: {type: boolean,
      description: "Check the step with the caller's roles, and keep its commands for policy.apply"}}}}}},
      responses: {'200': {$ref: '#/components/responses/policy_preview'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/policy/apply:
    post: {operationId: policy.apply, tags: [policy], x-right: cluster_admin, summary: "Apply an uploaded plan
      completely or not at all", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [sha256], properties: {sha256: {type: string, description: "The SHA-256 hash of the plan, in hex"},
      reason: {type: string, description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/policy_result'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/batch:
    post: {operationId: batch.apply, tags: [batch], x-right: organization_admin, summary: "Apply several requests in
      order, completely or not at all", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [requests], properties: {requests: {type: array,
      minItems: 1, maxItems: 200, items: {type: object, required: [method, path], properties: {method: {type: string}, path: {type: string}, body: {type: object}}},
      description: "Changes of users, teams, resources, grants, subnets, tokens and settings"}}}}}},
      responses: {'200': {$ref: '#/components/responses/batch'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/access-requests:
    post: {operationId: access.request, tags: [access], x-right: self, summary: "Request temporary access to a
      resource", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [resource, reason], properties: {resource: {type: string}, reason: {type: string, description: "Reason
      for the request, which the approver sees"}, login: {type: string, description: "Unix account for keyless SSH,
      Kubernetes group or database role (default: all of the grant)"}, for: {type: string, examples: [15m],
      description: "Duration of the access, counted from the approval (default: 1h)"}}}}}},
      responses: {'201': {$ref: '#/components/responses/access'}, default: {$ref: '#/components/responses/problem'}}}
    get: {operationId: access.list, tags: [access], x-right: self, summary: "List your access requests and those that
      you can review", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: status, in: query, schema: {type: string, enum: ["pending", "approved", "denied", "cancelled", "expired",
      "revoked"]}, description: "Show only the requests with this status"}, {name: resource, in: query, schema: {type: string},
      description: "Show only the requests for this resource"}, {name: relation, in: query, schema: {type: string,
      enum: ["requester", "approver"]}, description: "Show only your own requests, or only those that you can decide"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/access_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/access-requests/{id}:
    get: {operationId: access.show, tags: [access], x-right: self, summary: "Show an access request",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/access'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/requestable-access:
    get: {operationId: access.eligible, tags: [access], x-right: self, summary: "List the resources and accounts that
      you can request", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: resource, in: query, schema: {type: string}, description: "Show only this resource"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/eligible_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/access-explanation:
    get: {operationId: access.explain, tags: [access], x-right: self, summary: "Explain why a user can or cannot use a
      resource", parameters: [{name: resource, in: query, schema: {type: string}, description: "The resource; required
      without refused"}, {name: user, in: query, schema: {type: string}, description: "The user, or node:NAME
      (default: the caller, on the calling device)"}, {name: account, in: query, schema: {type: string}, description:
      "A Unix account for keyless SSH, a Kubernetes group or a database role"}, {name: refused, in: query, schema: {type: string},
      description: "With true, explain the last refused connection of the user or of the resource; 404 if there is
      none"}, {name: probe, in: query, schema: {type: string}, description: "With false, the serving node tries
      nothing. With true, it also tries for a cluster administrator who is not allowed"},
      {name: node, in: query, schema: {type: string}, description: "For your own access: the ID of the node at which
      the device enters (default: its usual one)"}, {name: at, in: query, schema: {type: string}, description: "Evaluate
      the current grants at this time, such as 2027-03-31T20:00:00+02:00"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/explanation'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/access-requests/{id}/approve:
    post: {operationId: access.approve, tags: [access], x-right: self, summary: "Approve an access request",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {for: {type: string, examples: [15m], description: "Approve a shorter duration than was requested"},
      reason: {type: string, description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/access'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/access-requests/{id}/deny:
    post: {operationId: access.deny, tags: [access], x-right: self, summary: "Deny an access request",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {reason: {type: string, description: "Reason for the denial, which the requester sees"}}}}}},
      responses: {'200': {$ref: '#/components/responses/access'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/access-requests/{id}/revoke:
    post: {operationId: access.revoke, tags: [access], x-right: self, summary: "End approved access early and close
      its sessions", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "Reason for the revocation, which the requester sees"}}}}}},
      responses: {'200': {$ref: '#/components/responses/access'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/access-requests/{id}/cancel:
    post: {operationId: access.cancel, tags: [access], x-right: self, summary: "Withdraw your own access request, or
      give up its access early", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/access'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/access-confirmations:
    post: {operationId: access.confirm, tags: [access], x-right: self, summary: "Open the windows of grants that
      require a confirmation, for one of your devices", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [entry_node_id, grants], properties: {device_id: {type: string, description: "The device that will
      connect (default: the signing device)"}, entry_node_id: {type: string, description: "The node through which that
      device connects, or the cluster's ID for a browser"}, grants: {type: array, items: {type: string}, description:
      "The IDs of 1 to 64 of your grants"}}}}}}, responses: {'200': {$ref: '#/components/responses/confirmation'},
      default: {$ref: '#/components/responses/problem'}}}
    get: {operationId: access.confirmations, tags: [access], x-right: self, summary: "List your grants that require a
      confirmation, your devices and their open windows", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/confirmations'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/leases:
    get: {operationId: lease.list, tags: [lease], x-right: organization_admin, summary: "List active leases and
      pending access requests", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {name: q, in: query, schema: {type: string}, description: "Show only
      entries that contain these words; -word excludes a word"}, {name: status, in: query, schema: {type: string},
      description: "Show only the access requests that await approval"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/lease_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/leases/{id}:
    get: {operationId: lease.show, tags: [lease], x-right: organization_admin, summary: "Show a lease or access
      request", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/lease'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/leases/{id}/approve:
    post: {operationId: lease.approve, tags: [lease], x-right: organization_admin, summary: "Approve a pending access
      request", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {reason: {type: string, description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/lease'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/leases/{id}/revoke:
    post: {operationId: lease.revoke, tags: [lease], x-right: organization_admin, summary: "Revoke a lease and close
      its sessions, or deny an access request", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/lease'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/sessions:
    get: {operationId: session.list, tags: [session], x-right: organization_admin, summary: "List sessions",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "Show only entries that contain these words; -word
      excludes a word"}, {name: status, in: query, schema: {type: string, enum: ["open", "recorded"]}, description: "Show
      only open sessions, or only those with a recording"}, {name: order, in: query, schema: {type: string,
      enum: ["oldest", "newest"]}, description: "Which sessions come first"}, {name: user, in: query, schema: {type: string},
      description: "Show only sessions of this user"}, {name: resource, in: query, schema: {type: string},
      description: "Show only sessions of this resource; * and ? are wildcards"}, {name: since, in: query, schema: {type: string},
      description: "Show only sessions that were open at or after this time (RFC 3339, in UTC)"},
      {name: until, in: query, schema: {type: string}, description: "Show only sessions that opened before this time
      (RFC 3339, in UTC)"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/session_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/sessions/{id}:
    get: {operationId: session.show, tags: [session], x-right: organization_admin, summary: "Show a session",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/session'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/sessions/{id}/end:
    post: {operationId: session.end, tags: [session], x-right: organization_admin, summary: "Close a session and
      revoke its lease", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/session'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/sessions/{id}/watch:
    post: {operationId: session.watch, tags: [session], x-right: recording_viewer, summary: "Start the playback of a
      session recording", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/session'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/sessions/{id}/delete-recording:
    post: {operationId: session.delete_recording, tags: [session], x-right: platform_admin, summary: "Permanently
      delete the recording of a closed session", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/session'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/sessions/{id}/recording:
    get: {operationId: session.recording, tags: [session], x-right: recording_viewer, summary: "Read a terminal
      recording; the caller must have called session.watch within the last hour",
      parameters: [{$ref: '#/components/parameters/id'}, {name: from, in: query, schema: {type: integer, minimum: 0},
      description: "The value of next in the previous response"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/recording'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/sessions/{id}/statements:
    get: {operationId: session.statements, tags: [session], x-right: recording_viewer, summary: "List the SQL
      statements or Kubernetes requests of a recording; the caller must have called session.watch within the last
      hour, or the reason of the error is playback_not_audited", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'}, {name: q, in: query, schema: {type: string},
      description: "Show only gaps and the statements that contain all of these words, in any order and letter case;
      word* matches a prefix, and -word excludes a word"}, {name: since, in: query, schema: {type: string},
      description: "Show only statements that were sent at or after this time (RFC 3339, in UTC)"},
      {name: until, in: query, schema: {type: string}, description: "Show only statements that were sent before this
      time (RFC 3339, in UTC)"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/statements'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/sessions/{id}/statement-text:
    get: {operationId: session.statement_text, tags: [session], x-right: recording_viewer, summary: "Read the whole
      text of a long statement; the caller must have called session.watch within the last hour",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/statement_text'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads:
    get: {operationId: workload.list, tags: [workload], x-right: auditor, summary: "List workloads and their states",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "Show only entries that contain these words; -word
      excludes a word"}, {name: sort, in: query, schema: {type: string}, description: "Sort by name or created; -KEY
      reverses the order"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workload_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: workload.apply, tags: [workload], x-right: platform_admin, summary: "Create or update a
      workload", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name, manifest, nodes], properties: {name: {type: string, description: "The name of the workload; an
      existing workload of this name is updated"}, manifest: {type: string, description: "The manifest as JSON, such
      as {\"run\": [\"/usr/bin/program\", \"argument\"]}; see docs/workloads/manifest.md"}, nodes: {type: array,
      items: {type: string}, description: "The placement: node names, \"role:R\", \"group:G\" or \"all\""}, rollout: {type: boolean,
      description: "Update a few nodes at a time, and roll back where the workload fails; see `rap rollout show NAME`"},
      canary: {type: array, items: {type: string}, description: "In a rollout, the node to update first (default: any
      one node)"}, ring: {type: array, items: {type: string}, description: "In a rollout, a node, group:G or role:R to
      update after the canaries and before the remaining nodes"}, at_most: {type: integer, minimum: 0, description: "Maximum
      number of nodes to update at once (default: 5)"}, window: {type: string, examples: [15m], description: "Time
      that the workload has to become ready before the node rolls back (default: 5m)"}, watch: {type: string,
      examples: [15m], description: "Soak time after the canaries, and again after the last node (default: 2m)"},
      allow_data_rollback: {type: boolean, description: "Let nodes set their data aside, and return to the data from
      before the last migration"}, restore_data: {type: string, description: "Put back data that was set aside: a copy
      from `rap workload show`, or \"latest\" for the newest copy on each node"}}}}}},
      responses: {'200': {$ref: '#/components/responses/workload'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads/{id}:
    get: {operationId: workload.show, tags: [workload], x-right: auditor, summary: "Show the state of a workload on
      each node, with reasons", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workload'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: workload.delete, tags: [workload], x-right: cluster_admin, summary: "Stop a workload and
      delete it with its logs; its nodes retain its data", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/workload'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workload-batches:
    post: {operationId: workload.apply_batch, tags: [workload], x-right: platform_admin, summary: "Create or update
      several workloads, or none of them if one is refused",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [names, manifests,
      placements], properties: {names: {type: array, items: {type: string}, description: "The name of each workload"},
      manifests: {type: array, items: {type: string}, description: "The manifest of each workload, as in
      workload.apply"}, placements: {type: array, items: {type: string}, description: "The placement of each workload
      as a JSON list, such as [\"n1\", \"group:G\"]"}, rollout: {type: boolean, description: "Start a rollout of each
      manifest; the remaining fields are those of workload.apply"}, canary: {type: array, items: {type: string},
      description: "In a rollout, the node to update first"}, ring: {type: array, items: {type: string}, description:
      "In a rollout, the places to update after the canaries"}, at_most: {type: integer, minimum: 0, description: "Maximum
      number of nodes to update at once"}, window: {type: string, examples: [15m], description: "Time that a workload
      has to become ready"}, watch: {type: string, examples: [15m], description: "Soak time after the canaries, and
      again after the last node"}, allow_data_rollback: {type: boolean, description: "Let nodes set their data aside,
      and return to the data from before the last migration"}}}}}},
      responses: {'200': {$ref: '#/components/responses/workload_batch'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads/{id}/revisions:
    get: {operationId: workload.history, tags: [workload], x-right: auditor, summary: "List the revisions of a
      workload, newest first", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workload_revision_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads/{id}/revert:
    post: {operationId: workload.revert, tags: [workload], x-right: platform_admin, summary: "Apply the manifest and
      placement of an earlier revision", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {revision: {type: integer,
      minimum: 0, description: "Revision from `rap workload history W` (default: the previous revision)"},
      allow_data_rollback: {type: boolean, description: "Let nodes set their data aside, and return to the data from
      before the last migration"}, restore_data: {type: string, description: "Put back data that was set aside: a copy
      from `rap workload show`, or \"latest\" for the newest copy on each node"}}}}}},
      responses: {'200': {$ref: '#/components/responses/workload'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads/{id}/rolling-restart:
    post: {operationId: workload.rolling_restart, tags: [workload], x-right: cluster_admin, summary: "Restart a
      workload node by node, and halt if an instance does not become ready",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {at_most: {type: integer, minimum: 0, description: "Maximum number of nodes to restart at once
      (default: 1)"}, window: {type: string, examples: [15m], description: "Time that an instance has to become ready
      (default: 5m)"}, watch: {type: string, examples: [15m], description: "Soak time after the first node, and again
      after the last node (default: 10s)"}}}}}}, responses: {'200': {$ref: '#/components/responses/workload'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads/{id}/approve:
    post: {operationId: workload.approve, tags: [workload], x-right: platform_admin, summary: "Approve a workload that
      runs as root, or with container privileges or host mounts", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [digest],
      properties: {digest: {type: string, description: "Digest of the manifest that you reviewed, from `rap workload
      show W`"}}}}}}, responses: {'200': {$ref: '#/components/responses/workload'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads/{id}/start:
    post: {operationId: workload.start, tags: [workload], x-right: cluster_admin, summary: "Start a stopped workload",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workload'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads/{id}/stop:
    post: {operationId: workload.stop, tags: [workload], x-right: cluster_admin, summary: "Stop a workload on all its
      nodes", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workload'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads/{id}/restart:
    post: {operationId: workload.restart, tags: [workload], x-right: cluster_admin, summary: "Restart a workload on
      all its nodes", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/workload'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads/{id}/logs:
    get: {operationId: workload.logs, tags: [workload], x-right: cluster_admin, summary: "Read the logs of a workload
      on one node", parameters: [{$ref: '#/components/parameters/id'}, {name: node, in: query, schema: {type: string},
      description: "The node; required if several nodes run the workload"}, {name: lines, in: query, schema: {type: integer,
      minimum: 0}, description: "Without a cursor, the number of most recent lines to return (default: 100, or all
      with since)"}, {name: since, in: query, schema: {type: string}, description: "Without a cursor, return no lines
      before this time (RFC 3339) or older than this duration"}, {name: timestamps, in: query, schema: {type: integer,
      minimum: 0}, description: "1 to start each line with the time at which it was written"},
      {$ref: '#/components/parameters/cursor'}, {name: wait, in: query, schema: {type: string, examples: [15m]},
      description: "The time to wait for new output, at most 2s"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/workload_log'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/remote-workspace/adapter-sessions:
    get: {operationId: workspace.show, tags: [workspace], x-right: auditor, summary: "List the browser desktop
      sessions that this node serves", parameters: [{name: include_terminal, in: query, schema: {type: string,
      enum: ["true", "false"]}, description: "Include closed sessions"}, {$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workspace'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/remote-workspace/adapter-sessions/{id}/control:
    post: {operationId: workspace.control, tags: [workspace], x-right: cluster_admin, summary: "Close, expire or reset
      a browser desktop session", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [action],
      properties: {action: {type: string, enum: ["close", "expire", "reset"], description: "The action; after reset,
      the next frame restarts the session"}, reason: {type: string, description: "Reason for the action"}}}}}},
      responses: {'200': {$ref: '#/components/responses/workspace_control'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/remote-workspace/adapter-sessions/{id}/mailbox:
    get: {operationId: workspace.mailbox, tags: [workspace], x-right: cluster_admin, summary: "Show the outcome of a
      desktop session's most recent batches", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/limit'}, {name: drain, in: query, schema: {type: string, enum: ["true", "false"]},
      description: "Remove the events that are shown from the mailbox"}, {name: consumer_id, in: query, schema: {type: string},
      description: "Name of the consumer, whose cursor advances"}, {name: ack_sequence, in: query, schema: {type: integer,
      minimum: 0}, description: "Acknowledge the events up to this sequence number"},
      {name: reset_consumer, in: query, schema: {type: string, enum: ["true", "false"]}, description: "Reset the
      consumer's cursor"}, {name: after_sequence, in: query, schema: {type: integer, minimum: 0}, description: "Show
      only events after this sequence number"}, {name: resume_from, in: query, schema: {type: string, enum: ["ack",
      "checkpoint"]}, description: "Continue after the consumer's acknowledgement or checkpoint"},
      {name: wait, in: query, schema: {type: string, examples: [15m]}, description: "Time to wait for new events, at
      most 10s"}, {name: wait_ms, in: query, schema: {type: integer, minimum: 0}, description: "Time to wait for new
      events, in milliseconds"}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workspace_mailbox'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/remote-workspace/adapter-sessions/{id}/mailbox/consumers:
    get: {operationId: workspace.consumers, tags: [workspace], x-right: auditor, summary: "List the consumers of a
      desktop session's mailbox", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workspace_consumers'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/remote-workspace/adapter-sessions/{id}/mailbox/preflight:
    get: {operationId: workspace.preflight, tags: [workspace], x-right: auditor, summary: "Check whether a mailbox
      consumer can resume", parameters: [{$ref: '#/components/parameters/id'}, {name: consumer_id, in: query, schema: {type: string},
      description: "Name of the consumer"}, {name: resume_from, in: query, schema: {type: string, enum: ["ack",
      "checkpoint"]}, description: "Continue after the consumer's acknowledgement or checkpoint"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workspace_preflight'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/remote-workspace/frame-batches:
    post: {operationId: workspace.probe, tags: [workspace], x-right: cluster_admin, summary: "Test the stream of a
      browser desktop without sending any frames", parameters: [{$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [lease_id, channel], properties: {lease_id: {type: string}, channel: {type: string, description: "display,
      input, control, cursor, clipboard, audio or file"}, direction: {type: string, enum: ["to_page", "to_worker"],
      description: "Direction of the batch (default: that of the channel)"}, frames: {type: integer, minimum: 0,
      description: "Number of frames in the batch (default: 0, which tests only the path)"}, sequence: {type: integer,
      minimum: 0, description: "Sequence number of the batch"}, service_class: {type: string, description: "Service
      class (default: remote_workspace)"}, channel_class: {type: string, description: "Channel class (default: the
      channel)"}, payload_encoding: {type: string, description: "Payload encoding; only the default, none, is
      supported"}, probe_only: {type: boolean, description: "Send no desktop data; only the default, on, is supported"}}}}}},
      responses: {'200': {$ref: '#/components/responses/workspace_receipt'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/remote-workspace/certificates/{id}:
    delete: {operationId: workspace.forget, tags: [workspace], x-right: cluster_admin, summary: "Forget the pinned
      certificate of an RDP server", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workspace_forgotten'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workspace-gates:
    get: {operationId: workspace.gates, tags: [workspace], x-right: auditor, summary: "List the enablement checks
      (gates) by node and protocol", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workspace_gate_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: workspace.gate, tags: [workspace], x-right: cluster_admin, summary: "Pass or fail a node's
      next enablement check (gate)", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [node, kind, gate], properties: {node: {type: string}, kind: {type: string, enum: ["vnc", "rdp"]},
      gate: {type: string, description: "operator_confirmation, binary, permission, supervisor, health_probe, payload
      or enablement"}, evidence: {type: string, description: "Reason for passing or failing the check, which is stored
      permanently"}, stop: {type: boolean, description: "Fail the gate, after which a new sequence can start"},
      enable: {type: boolean, description: "With the gate enablement, turn on browser desktops"}}}}}},
      responses: {'201': {$ref: '#/components/responses/workspace_gate'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workspace-checks/{id}:
    get: {operationId: workspace.check, tags: [workspace], x-right: cluster_admin, summary: "Test a node's desktop
      worker with a built-in image", parameters: [{$ref: '#/components/parameters/id'},
      {name: kind, in: query, schema: {type: string, enum: ["vnc", "rdp"]}, description: "Protocol of the worker
      (default: vnc)"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workspace_check'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workspace-reports/{id}:
    get: {operationId: workspace.report, tags: [workspace], x-right: auditor, summary: "Show a node's browser desktop
      readiness and open sessions", parameters: [{$ref: '#/components/parameters/id'},
      {name: kind, in: query, schema: {type: string, enum: ["vnc", "rdp"]}, description: "Protocol to report on
      (default: vnc)"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workspace_report'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/vpn-connections:
    get: {operationId: vpn.list, tags: [vpn], x-right: organization_admin, summary: "List subnets and exit nodes with
      their active routers", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {name: q, in: query, schema: {type: string}, description: "Show only
      entries that contain these words; -word excludes a word"}, {name: sort, in: query, schema: {type: string},
      description: "Sort by name, network or created; -KEY reverses the order"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/vpn_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: vpn.create, tags: [vpn], x-right: cluster_admin, summary: "Publish a subnet or an exit node",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [name, nodes],
      properties: {name: {type: string}, network: {type: string, description: "The IPv4 prefix, such as 10.20.0.0/16,
      or internet for an exit node; required without `network6`"}, network6: {type: string, description: "The IPv6
      prefix, such as fd00:1::/64"}, nodes: {type: array, items: {type: string}, description: "The subnet routers; the
      first one becomes active"}, address: {type: string, description: "An unused address in the subnet that moves
      with the active router, so that connections survive a failover"}, real_network: {type: string, description: "The
      real address range if it differs from `network`; both have the same size and are mapped one to one"}, nat: {type: string,
      enum: ["on", "off"], description: "With off, the subnet's hosts see each user's own address, and the site's IP
      router needs a route to 198.18.0.0/15 via `address`"}, peer: {type: string, description: "The configuration of a
      WireGuard peer behind which the subnet lies, without secret keys"}, credential_ref: {type: string, description:
      "The WireGuard private key on the nodes: file:NAME or exec:NAME"}, dns_servers: {type: array,
      items: {type: string}, description: "DNS server in the subnet (at most 3)"}, dns_domains: {type: array,
      items: {type: string}, description: "Domain that clients resolve with those servers (at most 8)"}, dns_search: {type: array,
      items: {type: string}, description: "Search domain that completes short names (at most 4)"}, organization_id: {type: string,
      description: "Organization that owns the subnet (default: none)"}}}}}},
      responses: {'201': {$ref: '#/components/responses/vpn'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/vpn-connections/{id}:
    get: {operationId: vpn.show, tags: [vpn], x-right: organization_admin, summary: "Show a subnet and its state",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/vpn'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: vpn.set, tags: [vpn], x-right: cluster_admin, summary: "Change the IPv6 prefix or the DNS
      settings (split DNS) of a subnet", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {network6: {type: string,
      description: "IPv6 prefix of the subnet, such as fd00:1::/64, or none to remove it"}, dns_servers: {type: array,
      items: {type: string}, description: "DNS server in the subnet (at most 3), or none to turn split DNS off"},
      dns_domains: {type: array, items: {type: string}, description: "Domain that clients resolve with those servers
      (at most 8)"}, dns_search: {type: array, items: {type: string}, description: "Search domain that completes short
      names (at most 4), or none"}}}}}}, responses: {'200': {$ref: '#/components/responses/vpn'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: vpn.delete, tags: [vpn], x-right: cluster_admin, summary: "Delete a subnet with its resource
      and grants", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/vpn'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/vpn-connections/{id}/move:
    post: {operationId: vpn.move, tags: [vpn], x-right: cluster_admin, summary: "Fail over a subnet to another of its
      routers", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [node], properties: {node: {type: string}}}}}},
      responses: {'200': {$ref: '#/components/responses/vpn'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/vpn-connections/{id}/fence:
    post: {operationId: vpn.fence, tags: [vpn], x-right: recovery_admin, summary: "Exclude a router from a subnet; if
      it is active, a standby replaces it", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {node: {type: string,
      description: "The router to exclude (default: the active router)"}}}}}},
      responses: {'200': {$ref: '#/components/responses/vpn'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/vpn-connections/{id}/disable:
    post: {operationId: vpn.disable, tags: [vpn], x-right: cluster_admin, summary: "Stop routing a subnet, but keep
      its grants and policies", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/vpn'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/vpn-connections/{id}/enable:
    post: {operationId: vpn.enable, tags: [vpn], x-right: cluster_admin, summary: "Resume routing a disabled subnet",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/vpn'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/vpn-connections/{id}/routes:
    post: {operationId: vpn.route, tags: [vpn], x-right: cluster_admin, summary: "Allow, reject or bypass the traffic
      to part of a subnet", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [cidr, action],
      properties: {cidr: {type: string, description: "An address range such as 10.20.7.0/24, or a single address"},
      action: {type: string, enum: ["reach", "around", "refuse"], description: "reach allows the traffic, refuse
      rejects it, and around bypasses the tunnel (split tunnelling)"}, priority: {type: integer, minimum: 0,
      description: "Priority from 1 to 65535; the lowest number wins, then the longest prefix (default: 100)"},
      qos_class: {type: string, enum: ["interactive", "reliable", "bulk", "droppable"], description: "QoS class on
      relays for the traffic from this range (default: bulk)"}}}}}},
      responses: {'200': {$ref: '#/components/responses/vpn_route'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/vpn-connections/{id}/routes/remove:
    post: {operationId: vpn.unroute, tags: [vpn], x-right: cluster_admin, summary: "Remove a route policy from a
      subnet", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [cidr], properties: {cidr: {type: string, description: "The address range, as `rap subnet show` lists
      it"}}}}}}, responses: {'200': {$ref: '#/components/responses/vpn_route'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/releases:
    get: {operationId: release.list, tags: [release], x-right: auditor, summary: "List the releases of the node
      program and of workloads", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/release_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: release.add, tags: [release], x-right: platform_admin, summary: "Register a signed release",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [release],
      properties: {release: {type: string, description: "The signed_release message, in hex"}}}}}},
      responses: {'201': {$ref: '#/components/responses/release'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/releases/files:
    post: {operationId: release.put, tags: [release], x-right: platform_admin, summary: "Upload part of a release file
      to this node", parameters: [{$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [sha256],
      properties: {sha256: {type: string, description: "The SHA-256 hash of the whole file, in hex"}, size: {type: integer,
      minimum: 0, description: "The size of the whole file"}, offset: {type: integer, minimum: 0, description: "The
      offset of this part; omit it to query how much of the file the node has"}, bytes: {type: array,
      items: {type: string}, description: "The data in hex, split into strings of at most 4095 characters"}}}}}},
      responses: {'200': {$ref: '#/components/responses/release_piece'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/release-keys:
    get: {operationId: release.keys, tags: [release], x-right: auditor, summary: "List the release signing keys",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/release_keys_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: release.trust, tags: [release], x-right: cluster_admin, summary: "Register the release signing
      keys (needs the root key)", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [keys], properties: {keys: {type: string, description: "The signed_release_keys message, in hex"}}}}}},
      responses: {'200': {$ref: '#/components/responses/release_keys'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/releases/{id}:
    get: {operationId: release.show, tags: [release], x-right: auditor, summary: "Show a release",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/release'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: release.channel, tags: [release], x-right: platform_admin, summary: "Set the channel of a
      release", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [channel], properties: {channel: {type: string, enum: ["stable", "current", "candidate", "none"]}}}}}},
      responses: {'200': {$ref: '#/components/responses/release'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/releases/{id}/description:
    get: {operationId: release.inspect, tags: [release], x-right: auditor, summary: "Get the signed description of a
      release", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/release_description'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/releases/{id}/promote:
    post: {operationId: release.promote, tags: [release], x-right: platform_admin, summary: "Move a release to the
      next channel", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/release'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/releases/{id}/pins:
    post: {operationId: release.pin, tags: [release], x-right: platform_admin, summary: "Pin a node to a release",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [node], properties: {node: {type: string}}}}}},
      responses: {'201': {$ref: '#/components/responses/rollout'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/releases/{id}/block:
    post: {operationId: release.block, tags: [release], x-right: cluster_admin, summary: "Block a release from further
      rollout", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {reason: {type: string, description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/release'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/releases/{id}/unblock:
    post: {operationId: release.unblock, tags: [release], x-right: platform_admin, summary: "Allow a blocked release
      again", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {reason: {type: string, description: "Reason to record in the audit log"}}}}}},
      responses: {'200': {$ref: '#/components/responses/release'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/channels:
    get: {operationId: channel.list, tags: [channel], x-right: auditor, summary: "List the release channels and the
      groups that follow them", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/channel_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/channel-followers/{id}:
    post: {operationId: channel.follow, tags: [channel], x-right: platform_admin, summary: "Make a node group follow a
      release channel", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [channel],
      properties: {channel: {type: string, enum: ["candidate", "current", "stable"]}}}}}},
      responses: {'200': {$ref: '#/components/responses/channel_follower'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: channel.unfollow, tags: [channel], x-right: platform_admin, summary: "Stop a node group from
      following a release channel", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/channel_follower'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/rollouts:
    get: {operationId: rollout.list, tags: [rollout], x-right: auditor, summary: "List rollouts, oldest first",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/rollout_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: rollout.start, tags: [rollout], x-right: platform_admin, summary: "Start a staged rollout of a
      release", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [release], properties: {release: {type: string}, canary: {type: array, items: {type: string},
      description: "Node to upgrade first; canaries are upgraded one at a time (default: any one node)"}, ring: {type: array,
      items: {type: string}, description: "Node, group:G or role:R to upgrade after the canaries and before the
      remaining nodes"}, at_most: {type: integer, minimum: 0, description: "Maximum number of nodes to upgrade at once
      (default: 5)"}, failures: {type: integer, minimum: 0, description: "Number of failed nodes to tolerate before
      the rollout halts (default: 0)"}, window: {type: string, examples: [15m], description: "Time that a node has to
      become healthy before it rolls back (default: 40s)"}, watch: {type: string, examples: [15m], description: "Soak
      time after the canaries, and again after the last node (default: 2m)"}, channel: {type: string, description: "Put
      the release into this channel, and upgrade only the nodes that follow it"}}}}}},
      responses: {'201': {$ref: '#/components/responses/rollout'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/rollouts/{id}:
    get: {operationId: rollout.show, tags: [rollout], x-right: auditor, summary: "Show the progress of a rollout on
      each node; the id can be \"latest\" for the last release rollout, or the name of a workload",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/rollout'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/rollouts/pause:
    post: {operationId: rollout.pause, tags: [rollout], x-right: cluster_admin, summary: "Pause a rollout",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "Reason to record in the audit log"}, workload: {type: string, description: "Pause the rollout of
      this workload instead of the release rollout"}, channel: {type: string, description: "Pause the rollout of this
      channel instead of the cluster rollout"}}}}}}, responses: {'200': {$ref: '#/components/responses/rollout'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/rollouts/resume:
    post: {operationId: rollout.resume, tags: [rollout], x-right: cluster_admin, summary: "Resume a rollout and reset
      its failure count", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {reason: {type: string, description: "Reason to record in the audit log"}, workload: {type: string,
      description: "Resume the rollout of this workload instead of the release rollout"}, channel: {type: string,
      description: "Resume the rollout of this channel instead of the cluster rollout"}}}}}},
      responses: {'200': {$ref: '#/components/responses/rollout'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/rollouts/back:
    post: {operationId: rollout.back, tags: [rollout], x-right: platform_admin, summary: "Roll all nodes back to their
      version before the last rollout", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {at_most: {type: integer, minimum: 0, description: "Maximum number of nodes to roll back at once
      (default: 5)"}, workload: {type: string, description: "Roll back the manifest of this workload instead of the
      release"}, channel: {type: string, description: "Roll back the nodes that follow this channel instead of the
      rest of the cluster"}}}}}}, responses: {'201': {$ref: '#/components/responses/rollout'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/rollouts/cancel:
    post: {operationId: rollout.cancel, tags: [rollout], x-right: cluster_admin, summary: "End an unfinished rollout
      of a release", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {reason: {type: string, description: "Reason to record in the audit log"}, channel: {type: string,
      description: "Cancel the rollout of this channel instead of the cluster rollout"}}}}}},
      responses: {'200': {$ref: '#/components/responses/rollout'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/rollouts/pins/{id}:
    post: {operationId: rollout.pin, tags: [rollout], x-right: cluster_admin, summary: "Exclude a node from rollouts,
      so that it keeps its version", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/rollout_pin'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: rollout.unpin, tags: [rollout], x-right: cluster_admin, summary: "Include a pinned node in
      rollouts again", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/rollout_pin'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/configs/{id}/leak:
    get: {operationId: config.leak, tags: [config], x-right: auditor, summary: "Show what a compromised node's
      configuration would disclose", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/leak_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/config-placements:
    get: {operationId: config.placement, tags: [config], x-right: auditor, summary: "List the nodes that keep a copy
      of each node's configuration", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/config_placement_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/configs:
    patch: {operationId: config.copies, tags: [config], x-right: cluster_admin, summary: "Set the number of cached
      copies of each node's configuration", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [copies], properties: {copies: {type: integer, minimum: 0, description: "The number of copies, from 0
      to 5 (default: 2)"}}}}}}, responses: {'200': {$ref: '#/components/responses/config_copies'},
      default: {$ref: '#/components/responses/problem'}}}
