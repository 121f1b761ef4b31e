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
       description: "an id, 4 characters or more that only one id begins or ends with, or a name, in any case; of a node also the
         full name of its host"}
    dst:
      {name: dst, in: path, required: true, schema: {type: string},
       description: "a node's id, or the beginning of one (4 characters or more) that this node has heard of; on an authority also
         its name; pool:NAME or resource:NAME"}
    limit: {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 500, default: 100}}
    cursor: {name: cursor, in: query, schema: {type: string}, description: next_cursor of the page before}
    stale: {name: stale, in: query, schema: {type: boolean, default: false}}
    dry_run:
      {name: dry_run, in: query, schema: {type: boolean, default: false},
       description: "decided as it would be now, refusals included, and nothing changes"}
    timeout:
      {name: timeout, in: query, schema: {type: string, default: 30s, examples: [500ms, 30s]},
       description: "how long the server may take, at most 120s"}
    idempotency_key:
      {name: Idempotency-Key, in: header, schema: {type: string, format: uuid},
       description: "the same key gets the same answer; another request under it is 422"}
  headers:
    Rap-Index: {description: index of the log the answer reflects; with reads, schema: {type: integer}}
    Rap-Last-Contact-Ms: {description: milliseconds since the leader was heard; with reads, schema: {type: integer}}
  responses:
    problem:
      description: refused or failed
      headers:
        Retry-After: {description: seconds; with 503, schema: {type: integer}}
        Allow: {description: with 405, schema: {type: string}}
        Rap-Request-Id: {description: the Idempotency-Key in force, schema: {type: string, format: uuid}}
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
              seen: {type: integer, description: authorities in contact}
              needed: {type: integer, description: a majority}
              outcome: {type: string, enum: [none, unknown], description: "none: nothing was proposed"}
    # From here on written by tools/openapi from the rows of src/wire/nouns/
    live: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/live'}}}}
    ready: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/ready'}}}}
    status: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/status'}}}}
    config: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/config'}}}}
    verified_config: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/verified_config'}}}}
    fabric_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/fabric'}},
      next_cursor: {type: [string, 'null']}}}}}}
    cluster: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/cluster'}}}}
    leftover_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/leftover'}},
      next_cursor: {type: [string, 'null']}}}}}}
    local_admin: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/local_admin'}}}}
    capability: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/capability'}}}}
    group_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/group'}},
      next_cursor: {type: [string, 'null']}}}}}}
    group: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/group'}}}}
    organization_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/organization'}},
      next_cursor: {type: [string, 'null']}}}}}}
    organization: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/organization'}}}}
    panel: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/panel'}}}}
    membership_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/membership'}},
      next_cursor: {type: [string, 'null']}}}}}}
    alert_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/alert'}},
      next_cursor: {type: [string, 'null']}}}}}}
    alert: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/alert'}}}}
    audit_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/audit'}},
      next_cursor: {type: [string, 'null']}}}}}}
    verified_audit: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/verified_audit'}}}}
    segment: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/segment'}}}}
    token_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/token'}},
      next_cursor: {type: [string, 'null']}}}}}}
    token: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/token'}}}}
    request_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/request'}},
      next_cursor: {type: [string, 'null']}}}}}}
    request: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/request'}}}}
    node_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/node'}},
      next_cursor: {type: [string, 'null']}}}}}}
    node_count_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/node_count'}},
      next_cursor: {type: [string, 'null']}}}}}}
    node: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/node'}}}}
    service_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/service'}},
      next_cursor: {type: [string, 'null']}}}}}}
    ping: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/ping'}}}}
    membership: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/membership'}}}}
    node_mesh: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/node_mesh'}}}}
    heartbeat_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/heartbeat'}},
      next_cursor: {type: [string, 'null']}}}}}}
    requirement: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/requirement'}}}}
    role_kind_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/role_kind'}},
      next_cursor: {type: [string, 'null']}}}}}}
    role_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/role'}},
      next_cursor: {type: [string, 'null']}}}}}}
    role: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/role'}}}}
    authority_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/authority'}},
      next_cursor: {type: [string, 'null']}}}}}}
    prepared: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/prepared'}}}}
    authority: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/authority'}}}}
    leadership: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/leadership'}}}}
    trust: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/trust'}}}}
    backup: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/backup'}}}}
    piece: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/piece'}}}}
    term_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/term'}},
      next_cursor: {type: [string, 'null']}}}}}}
    fault_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/fault'}},
      next_cursor: {type: [string, 'null']}}}}}}
    permit: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/permit'}}}}
    fault: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/fault'}}}}
    cleared: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/cleared'}}}}
    partition_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/partition'}},
      next_cursor: {type: [string, 'null']}}}}}}
    partition: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/partition'}}}}
    plan: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/plan'}}}}
    report_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/report'}},
      next_cursor: {type: [string, 'null']}}}}}}
    divergence_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/divergence'}},
      next_cursor: {type: [string, 'null']}}}}}}
    split_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/split'}},
      next_cursor: {type: [string, 'null']}}}}}}
    split: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/split'}}}}
    split_report: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/split_report'}}}}
    mirror: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/mirror'}}}}
    comparison: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/comparison'}}}}
    mesh: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/mesh'}}}}
    link_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/link'}},
      next_cursor: {type: [string, 'null']}}}}}}
    way_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/way'}},
      next_cursor: {type: [string, 'null']}}}}}}
    intent_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/intent'}},
      next_cursor: {type: [string, 'null']}}}}}}
    intent: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/intent'}}}}
    qos_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/qos'}},
      next_cursor: {type: [string, 'null']}}}}}}
    qos: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/qos'}}}}
    pool_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/pool'}},
      next_cursor: {type: [string, 'null']}}}}}}
    pool: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/pool'}}}}
    route_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/route'}},
      next_cursor: {type: [string, 'null']}}}}}}
    route_id: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/route_id'}}}}
    route: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/route'}}}}
    resource_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/resource'}},
      next_cursor: {type: [string, 'null']}}}}}}
    resource: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/resource'}}}}
    user_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/user'}},
      next_cursor: {type: [string, 'null']}}}}}}
    user: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/user'}}}}
    team_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/team'}},
      next_cursor: {type: [string, 'null']}}}}}}
    team: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/team'}}}}
    idp_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/idp'}},
      next_cursor: {type: [string, 'null']}}}}}}
    idp: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/idp'}}}}
    idp_key_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/idp_key'}},
      next_cursor: {type: [string, 'null']}}}}}}
    person: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/person'}}}}
    login: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/login'}}}}
    device: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/device'}}}}
    providers: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/providers'}}}}
    id_token: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/id_token'}}}}
    device_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/device'}},
      next_cursor: {type: [string, 'null']}}}}}}
    computer: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/computer'}}}}
    factor_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/factor'}},
      next_cursor: {type: [string, 'null']}}}}}}
    factor: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/factor'}}}}
    codes: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/codes'}}}}
    grant_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/grant'}},
      next_cursor: {type: [string, 'null']}}}}}}
    grant: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/grant'}}}}
    who_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/who'}},
      next_cursor: {type: [string, 'null']}}}}}}
    lease_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/lease'}},
      next_cursor: {type: [string, 'null']}}}}}}
    lease: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/lease'}}}}
    session_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/session'}},
      next_cursor: {type: [string, 'null']}}}}}}
    session: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/session'}}}}
    recording: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/recording'}}}}
    workload_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/workload'}},
      next_cursor: {type: [string, 'null']}}}}}}
    workload: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workload'}}}}
    workload_log: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workload_log'}}}}
    workspace: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace'}}}}
    workspace_control: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_control'}}}}
    workspace_mailbox: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_mailbox'}}}}
    workspace_consumers: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_consumers'}}}}
    workspace_preflight: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_preflight'}}}}
    workspace_receipt: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_receipt'}}}}
    workspace_forgotten: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_forgotten'}}}}
    workspace_gate_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/workspace_gate'}},
      next_cursor: {type: [string, 'null']}}}}}}
    workspace_gate: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_gate'}}}}
    workspace_check: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_check'}}}}
    workspace_report: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/workspace_report'}}}}
    vpn_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/vpn'}},
      next_cursor: {type: [string, 'null']}}}}}}
    vpn: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/vpn'}}}}
    vpn_route: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/vpn_route'}}}}
    release_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/release'}},
      next_cursor: {type: [string, 'null']}}}}}}
    release: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/release'}}}}
    release_piece: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/release_piece'}}}}
    release_keys_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/release_keys'}},
      next_cursor: {type: [string, 'null']}}}}}}
    release_keys: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/release_keys'}}}}
    rollout_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/rollout'}},
      next_cursor: {type: [string, 'null']}}}}}}
    rollout: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/rollout'}}}}
    rollout_pin: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/rollout_pin'}}}}
    leak_page: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {type: object, required: [items, next_cursor],
      properties: {items: {type: array, items: {$ref: '#/components/schemas/leak'}},
      next_cursor: {type: [string, 'null']}}}}}}
    config_copies: {description: done, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},
      Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}}, content: {application/json: {schema:
      {$ref: '#/components/schemas/config_copies'}}}}
  schemas:
    code: {type: string, description: stable; x-status has the HTTP status of each, x-status: {invalid: 400,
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
      secret_unusable: 403, touch_needed: 403, factor_needed: 403, recorded: 403, touch_wrong: 403}}
    live: {type: object, properties: {live: {type: [boolean, 'null']}}}
    ready: {type: object, properties: {ready: {type: [boolean, 'null']}}}
    status: {type: object, properties: {node_id: {type: [string, 'null']}, node_name: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, cluster_name: {type: [string, 'null']},
      authority_state: {type: [string, 'null']}, leader: {type: [string, 'null']}, raft_role: {type: [string, 'null']},
      state_digest: {type: [string, 'null']}, membership_status: {type: [string, 'null']},
      health: {type: [string, 'null']}, connected_to: {type: [string, 'null']}, contact_error: {type: [string, 'null']},
      next_expiry_of: {type: [string, 'null']}, listen: {type: [string, 'null']}, version: {type: [string, 'null']},
      roles: {type: [array, 'null'], items: {type: string}}, quorum: {type: [boolean, 'null']},
      ready: {type: [boolean, 'null']}, degraded: {type: [boolean, 'null']}, connected: {type: [boolean, 'null']},
      cut_off: {type: [boolean, 'null']}, epoch: {type: [integer, 'null']}, term: {type: [integer, 'null']},
      index: {type: [integer, 'null']}, commit_index: {type: [integer, 'null']}, voters: {type: [integer, 'null']},
      needed: {type: [integer, 'null']}, config_version: {type: [integer, 'null']},
      certificate_alarms: {type: [integer, 'null']}, pid: {type: [integer, 'null']},
      epoch_base_index: {type: [integer, 'null']}, epoch_base_term: {type: [integer, 'null']},
      divergence_rows: {type: [integer, 'null']}, last_contact_at: {type: [string, 'null'], format: date-time},
      config_expires_at: {type: [string, 'null'], format: date-time},
      certificate_expires_at: {type: [string, 'null'], format: date-time},
      next_expiry_at: {type: [string, 'null'], format: date-time},
      epoch_began_at: {type: [string, 'null'], format: date-time}, seen: {type: [integer, 'null'], description: "voters
      in contact with the leader, itself included; null: not known here yet"}, level_known: {type: [integer, 'null'],
      description: "highest level that this binary knows"}, state_known: {type: [boolean, 'null'], description: "false
      on an authority that has seen no majority since its start: it does not know yet what of its log counts, answers
      no reads, and leaves out forgery_reports, level and state_digest"}, forgery_reports: {type: [integer, 'null'],
      description: "forgeries that nodes reported in the last 24 hours"}, level: {type: [integer, 'null'],
      description: "schema level of the replicated state"}, form_waits: {type: [string, 'null'], description: "why
      what this host keeps has the form of the version before; absent: it has not"},
      identity_used_at: {type: [string, 'null'], format: date-time, description: "from where another host uses the
      identity of this node"}, clock_ahead_ms: {type: [integer, 'null'], description: "how far this clock is ahead of
      the one of the authority"}, advertise: {type: [string, 'null'], description: "what others are told to dial"},
      configs_kept: {type: [integer, 'null'], description: "configurations of others, for the time without an
      authority"}, configs_kept_version: {type: [integer, 'null'], description: "what was decided up to there is in
      them"}, epoch_began_by: {type: [string, 'null'], description: "recover, promote or restore; absent in epoch 1"},
      epoch_rival: {type: [boolean, 'null'], description: "somebody else began this epoch with another statement"},
      faults_allowed: {type: [boolean, 'null']}, faults: {type: [array, 'null'], items: {type: object}, description: "injected
      ones that are on here"}, faults_in_cluster: {type: [integer, 'null'], description: "known to an authority"},
      fenced_by_epoch: {type: [integer, 'null'], description: "only on a fenced authority"}}}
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
      "direct, or via and the id of the neighbour"}, address: {type: [string, 'null']},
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
      faults_allowed: {type: [boolean, 'null']}, faults_seq: {type: [integer, 'null'], description: "of the last
      permit"}, local_admin: {type: [string, 'null'], description: "full; read-only: root on an authority's host
      decides nothing, only people who sign"}, factors: {type: [string, 'null'], description: "the MFA policy:
      optional, privileged or required"}, local_admin_seq: {type: [integer, 'null'], description: "of the owner's last
      order about it"}, nodes_by_health: {type: [object, 'null']}, memberships: {type: [object, 'null']},
      role_coverage: {type: [array, 'null'], items: {type: object}}, quorum: {type: [object, 'null'], description: "authorities
      seen and needed, and since when there are too few"}, ingress: {type: [array, 'null'], items: {type: string},
      description: "where people with a browser come in, NODE: open, or what is missing for that"},
      health: {type: [string, 'null'], description: "healthy, degraded, partitioned, no_quorum"},
      reasons: {type: [array, 'null'], items: {type: string}, description: "why it is not healthy, a sentence each"}}}
    leftover: {type: object, properties: {kind: {type: [string, 'null']}, detail: {type: [string, 'null']},
      next: {type: [string, 'null']}, id: {type: [string, 'null']}}}
    local_admin: {type: object, properties: {local_admin: {type: [string, 'null']},
      codes_ended: {type: [integer, 'null'], description: "one-time codes that nobody had used"}}}
    capability: {type: object, properties: {capability: {type: [string, 'null']}, automatic: {type: [boolean, 'null']}}}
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
      resources: {type: [array, 'null'], items: {type: object}, description: "what it has, whether it works, and how
      often it is open"}, people: {type: [array, 'null'], items: {type: object}, description: "who is in it"},
      grants: {type: [array, 'null'], items: {type: object}, description: "who may use what"},
      sessions: {type: [array, 'null'], items: {type: object}, description: "what is open"},
      entries: {type: [array, 'null'], items: {type: object}, description: "where people come in and services are
      reached: how many nodes, and how many are well"}, events: {type: [array, 'null'], items: {type: object},
      description: "what happened, the newest first"}}}
    membership: {type: object, properties: {cluster_id: {type: [string, 'null']}, node_id: {type: [string, 'null']},
      node_name: {type: [string, 'null']}, membership_status: {type: [string, 'null']},
      group_id: {type: [string, 'null']}, joined_at: {type: [string, 'null'], format: date-time},
      last_seen_at: {type: [string, 'null'], format: date-time}}}
    alert: {type: object, properties: {title: {type: [string, 'null']}, severity: {type: string, description: "bad,
      warn"}, began_at: {type: [string, 'null'], format: date-time},
      ended_at: {type: [string, 'null'], format: date-time}, next: {type: [string, 'null'], description: "the command
      that helps"}, id: {type: [string, 'null']}, detail: {type: [string, 'null']},
      muted_until_at: {type: [string, 'null'], format: date-time}, cluster_id: {type: [string, 'null']},
      kind: {type: [string, 'null']}, subject_id: {type: [string, 'null']}, subject_name: {type: [string, 'null']},
      told_at: {type: [string, 'null'], format: date-time}, told: {type: [integer, 'null'], description: "0: nobody,
      2: that it began, 4: that it is over; 1 and 3: under way"}}}
    audit: {type: object, properties: {seq: {type: [integer, 'null']}, authority_term: {type: [integer, 'null']},
      authority_index: {type: [integer, 'null']}, id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']},
      organization_id: {type: [string, 'null']}, event_type: {type: [string, 'null']},
      actor_kind: {type: [string, 'null']}, actor_id: {type: [string, 'null']}, subject_type: {type: [string, 'null']},
      subject_id: {type: [string, 'null']}, prev_hash: {type: [string, 'null']}, hash: {type: [string, 'null']},
      high_risk: {type: [boolean, 'null']}, details: {type: [object, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, actor_name: {type: [string, 'null'], description: "with
      names: of the node that did it"}, actor_host: {type: [string, 'null'], description: "with names: the authority
      on whose host actor_id is a uid"}, subject_name: {type: [string, 'null'], description: "with names"}}}
    verified_audit: {type: object, properties: {rows: {type: [integer, 'null']}, head: {type: [string, 'null']},
      ok: {type: [boolean, 'null']}}}
    segment: {type: object, properties: {offset: {type: [integer, 'null']}, size_bytes: {type: [integer, 'null']},
      data: {type: [string, 'null'], description: "in hex"}}}
    token: {type: object, properties: {id: {type: [string, 'null']}, used_count: {type: [integer, 'null']},
      max_uses: {type: [integer, 'null']}, expires_at: {type: [string, 'null'], format: date-time},
      revoked_at: {type: [string, 'null'], format: date-time},
      scope_roles: {type: [array, 'null'], items: {type: string}}, scope_name: {type: [string, 'null']},
      scope_sources: {type: [array, 'null'], items: {type: string}}, auto_approve: {type: [boolean, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, cluster_id: {type: [string, 'null']},
      created_by_user_id: {type: [string, 'null']}, root_fingerprint: {type: [string, 'null']},
      scope: {type: [object, 'null']}, token: {type: [string, 'null'], description: "shown once, only when the caller
      sent no secret_hash"}, addresses: {type: [string, 'null'], description: "host:port, comma-separated"},
      authority_set_pin: {type: [string, 'null'], description: "epoch.seq.hash of the authority set; a joining host
      believes this one or a later one"}}}
    request: {type: object, properties: {node_name: {type: [string, 'null']}, status: {type: string},
      node_fingerprint: {type: string}, source_address: {type: [string, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      requested_roles: {type: [array, 'null'], items: {type: string}}, cluster_id: {type: [string, 'null']},
      address: {type: [string, 'null']}, join_token_id: {type: [string, 'null']},
      reviewed_by_user_id: {type: [string, 'null']}, approved_node_id: {type: [string, 'null']},
      rejection_reason: {type: [string, 'null']}, reported_capabilities: {type: [array, 'null'], items: {type: string}},
      reported_facts: {type: [object, 'null']}, expires_at: {type: [string, 'null'], format: date-time},
      reviewed_at: {type: [string, 'null'], format: date-time}}}
    node: {type: object, properties: {name: {type: [string, 'null']}, membership_status: {type: string},
      health_status: {type: string}, roles: {type: [array, 'null'], items: {type: string}},
      address: {type: [string, 'null']}, last_heartbeat_at: {type: [string, 'null'], format: date-time, description: "when
      the leader last heard it; null: not since it leads, or a stale read elsewhere"}, id: {type: [string, 'null']},
      group_name: {type: [string, 'null']}, identity_state: {type: string}, agent_version: {type: [string, 'null']},
      fingerprint: {type: [string, 'null']}, enrollment_status: {type: [string, 'null']},
      certificate_serial: {type: [string, 'null']}, group_id: {type: [string, 'null']},
      capabilities: {type: [array, 'null'], items: {type: string}},
      unverified_capabilities: {type: [array, 'null'], items: {type: string}},
      certificate_not_before: {type: [string, 'null'], format: date-time},
      certificate_not_after: {type: [string, 'null'], format: date-time},
      certificate_expires_at: {type: [string, 'null'], format: date-time},
      joined_at: {type: [string, 'null'], format: date-time}, last_seen_at: {type: [string, 'null'], format: date-time},
      facts: {type: [object, 'null']}, mesh: {type: [object, 'null']}, authority: {type: [boolean, 'null']},
      test_telemetry: {type: [boolean, 'null']}, links: {type: [array, 'null'], items: {type: object}, description: "of
      one node alone: its overlay's links as its last heartbeat told this leader; never committed"}}}
    node_count: {type: object, properties: {group_name: {type: [string, 'null'], description: "null: in none"},
      nodes: {type: [integer, 'null']}, stale: {type: [integer, 'null']}, unhealthy: {type: [integer, 'null']},
      degraded: {type: [integer, 'null']}}}
    service: {type: object, properties: {service_type: {type: [string, 'null']}, reported_state: {type: string},
      runtime_mode: {type: [string, 'null'], description: "built in, native or container"},
      detail: {type: [string, 'null']}}}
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
      effective: {type: [integer, 'null'], description: "nodes that have it, are well and report what it takes"},
      required: {type: [boolean, 'null']}, purpose: {type: [string, 'null']}, runs: {type: [string, 'null'],
      description: "built in; or a workload that is for it, which runs best as a container, or native"},
      capability: {type: [string, 'null'], description: "what a node must report"}}}
    role: {type: object, properties: {node_name: {type: [string, 'null']}, node_id: {type: [string, 'null']},
      role: {type: [string, 'null']}, state: {type: string}, organization_id: {type: [string, 'null']},
      assigned_by_user_id: {type: [string, 'null']}, assigned_at: {type: [string, 'null'], format: date-time},
      status: {type: string}, id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']},
      policy: {type: [string, 'null']}, authority_index: {type: [integer, 'null']}}}
    authority: {type: object, properties: {name: {type: [string, 'null']}, node_id: {type: [string, 'null']},
      status: {type: string}, signs: {type: [boolean, 'null']}, leader: {type: [boolean, 'null']},
      in_contact: {type: [boolean, 'null'], description: "whether it answers the leader; null: not known here, as for
      half a second under a new leader"}, address: {type: [string, 'null']},
      added_at: {type: [string, 'null'], format: date-time}, cluster_id: {type: [string, 'null']},
      issuer_fingerprint: {type: [string, 'null']}, removed_at: {type: [string, 'null'], format: date-time},
      match_index: {type: [integer, 'null'], description: "what it has of the log; null: only the leader knows"}}}
    prepared: {type: object, properties: {node_id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']},
      name: {type: [string, 'null']}, address: {type: [string, 'null']}, voters: {type: [integer, 'null']},
      tolerates: {type: [integer, 'null']}, csr: {type: [string, 'null'], description: "PKCS#10 DER as hex"}}}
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
      audit_segments: {type: [integer, 'null'], description: "files with older events, which are read apart"}}}
    piece: {type: object, properties: {offset: {type: [integer, 'null']}, data: {type: [string, 'null'], description:
      "in hex"}}}
    term: {type: object, properties: {epoch: {type: [integer, 'null']}, term: {type: [integer, 'null']},
      leader_name: {type: [string, 'null']}, started_at: {type: [string, 'null'], format: date-time},
      ended_at: {type: [string, 'null'], format: date-time}, cluster_id: {type: [string, 'null']},
      leader_node_id: {type: [string, 'null']}}}
    fault: {type: object, properties: {kind: {type: [string, 'null']},
      node_names: {type: [array, 'null'], items: {type: string}},
      from_names: {type: [array, 'null'], items: {type: string}}, status: {type: string, description: "on, over,
      cleared, failed"}, ends_at: {type: [string, 'null'], format: date-time, description: "the nodes end it then,
      told or not"}, reason: {type: [string, 'null']}, id: {type: [string, 'null']}, amount: {type: [integer, 'null'],
      description: "milliseconds, or permille"}, one_way: {type: [boolean, 'null']},
      injected_by: {type: [string, 'null']}, begins_at: {type: [string, 'null'], format: date-time},
      ended_at: {type: [string, 'null'], format: date-time}}}
    permit: {type: object, properties: {allowed: {type: [boolean, 'null']}}}
    cleared: {type: object, properties: {cleared: {type: [integer, 'null']}, not_reached: {type: [string, 'null'],
      description: "nodes where it ends when its time is over"}}}
    partition: {type: object, properties: {member_names: {type: [array, 'null'], items: {type: string}, description: "their
      names; the id where there is none"}, status: {type: string}, has_quorum: {type: [boolean, 'null']},
      detected_at: {type: [string, 'null'], format: date-time},
      resolved_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      resolution: {type: [string, 'null']}, reachable: {type: [array, 'null'], items: {type: string}},
      resolved_by: {type: [string, 'null']}, members: {type: [array, 'null'], items: {type: string}, description: "authorities
      out of contact"}}}
    plan: {type: object, properties: {cluster_id: {type: [string, 'null']}, node_id: {type: [string, 'null']},
      kind: {type: [string, 'null']}, epoch: {type: [integer, 'null']}, new_epoch: {type: [integer, 'null']},
      base_index: {type: [integer, 'null']}, base_term: {type: [integer, 'null']},
      authorities: {type: [array, 'null'], items: {type: object}},
      reachable: {type: [array, 'null'], items: {type: string}}, statement: {type: [string, 'null'], description: "what
      the owner signs, in hex"}}}
    report: {type: object, properties: {node_name: {type: [string, 'null']}, node_id: {type: [string, 'null']},
      status: {type: string}, from_epoch: {type: [integer, 'null']}, epoch: {type: [integer, 'null'], description: "that
      fenced it"}, rows_total: {type: [integer, 'null']}, reported_at: {type: [string, 'null'], format: date-time},
      common_index: {type: [integer, 'null'], description: "last entry both histories share"},
      last_index: {type: [integer, 'null']}, rows_stored: {type: [integer, 'null']}}}
    divergence: {type: object, properties: {log_index: {type: [integer, 'null']}, committed: {type: [boolean, 'null']},
      kind: {type: [string, 'null']}, actor_id: {type: [string, 'null']}, subject_id: {type: [string, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, log_term: {type: [integer, 'null']},
      actor_kind: {type: [string, 'null']}, request_id: {type: [string, 'null']}}}
    split: {type: object, properties: {name: {type: [string, 'null'], description: "of the new cluster"},
      status: {type: string}, seed_name: {type: [string, 'null']},
      begun_at: {type: [string, 'null'], format: date-time}, ended_at: {type: [string, 'null'], format: date-time},
      id: {type: [string, 'null']}, new_cluster_id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']},
      seed_node_id: {type: [string, 'null']}, reason: {type: [string, 'null']},
      last_attempt_at: {type: [string, 'null'], format: date-time}, root_pin: {type: [string, 'null'], description: "fingerprint
      of the new cluster's root"}, members: {type: [array, 'null'], items: {type: string}, description: "names of the
      nodes"}, staying: {type: [array, 'null'], items: {type: string}, description: "while it is open: names of those
      that have not left"}, last_attempt: {type: [string, 'null'], description: "what this authority answered to the
      last finish of an open split, since it started"}}}
    split_report: {type: object, properties: {cluster_id: {type: [string, 'null']},
      cluster_name: {type: [string, 'null']}, epoch: {type: [integer, 'null']}, voters: {type: [integer, 'null']},
      voters_in_contact: {type: [integer, 'null']}, nodes: {type: [array, 'null'], items: {type: object}},
      roles: {type: [array, 'null'], items: {type: object}}, config_version: {type: [integer, 'null'], description: "of
      the configuration in force for every node"}, admin_name: {type: [string, 'null'], description: "the authority
      whose API was asked"}}}
    mirror: {type: object, properties: {max_lag_ms: {type: [integer, 'null']}, applied_index: {type: [integer, 'null']},
      mirror_index: {type: [integer, 'null']}, lag_ms: {type: [integer, 'null']},
      rows_per_second: {type: [integer, 'null']}, rows: {type: [integer, 'null']},
      transactions: {type: [integer, 'null']}, resyncs: {type: [integer, 'null']}, rebuilds: {type: [integer, 'null']},
      verified_differences: {type: [integer, 'null']}, server_version: {type: [string, 'null']},
      last_error: {type: [string, 'null']}, alarm_detail: {type: [string, 'null']},
      leader_node_id: {type: [string, 'null']}, last_error_at: {type: [string, 'null'], format: date-time},
      alarm_at: {type: [string, 'null'], format: date-time}, verified_at: {type: [string, 'null'], format: date-time},
      mode: {type: [string, 'null'], description: "disabled, async, required"}, state: {type: [string, 'null'],
      description: "disabled, standby, waiting, connecting, checking, following, resyncing, verifying, fenced, failed"},
      dsn: {type: [string, 'null'], description: "without secrets"}, available: {type: [boolean, 'null'], description:
      "whether high-risk requests are decided"}, reserve_used: {type: [integer, 'null'], description: "requests that
      took rights away and were decided while PostgreSQL was too far behind"}, lag_entries: {type: [integer, 'null'],
      description: "-1 while PostgreSQL's position is not known"}, alarm: {type: [string, 'null'], description: "ahead,
      diverged, edited or unfit; empty: none"}}}
    comparison: {type: object, properties: {index: {type: [integer, 'null']}, mirror_index: {type: [integer, 'null']},
      differences: {type: [integer, 'null']}, preview: {type: [boolean, 'null']},
      tables: {type: [array, 'null'], items: {type: object}}, rows: {type: [array, 'null'], items: {type: object},
      description: "at most 50"}}}
    mesh: {type: object, properties: {cluster_id: {type: [string, 'null']}, overlay: {type: [boolean, 'null']},
      updated_at: {type: [string, 'null'], format: date-time}, synthetic: {type: [boolean, 'null'], description: "nodes
      answer test traffic"}, cut_off_after_ms: {type: [integer, 'null'], description: "services end so long after the
      last contact with the authority; null: never"}}}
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
      floor_permille: {type: [integer, 'null']}, rate: {type: [integer, 'null'], description: "kbit/s for each next
      hop"}, limit_kib: {type: [integer, 'null']}, life_ms: {type: [integer, 'null']},
      droppable: {type: [boolean, 'null']}, configured: {type: [boolean, 'null']}}}
    pool: {type: object, properties: {name: {type: [string, 'null']},
      member_names: {type: [array, 'null'], items: {type: string}}, organization_id: {type: [string, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, members: {type: [array, 'null'], items: {type: string}},
      warnings: {type: [array, 'null'], items: {type: string}, description: "after a change of a network's nodes: what
      keeps joined sites apart"}}}
    route: {type: object, properties: {destination: {type: [string, 'null']}, next_hop: {type: [string, 'null']},
      direct: {type: [boolean, 'null'], description: "the next hop is the destination"},
      metric_us: {type: [integer, 'null'], description: "latency, and what loss, load and failures are worth"},
      hops: {type: [integer, 'null']}, refusal: {type: [string, 'null']}, seqno: {type: [integer, 'null']},
      selected: {type: [boolean, 'null']}, feasible: {type: [boolean, 'null'], description: "it cannot close a loop
      (RFC 8966 section 3.5.1)"}, intent: {type: [string, 'null'], description: "the owner's intent that is about this
      way"}, intent_cost_us: {type: [integer, 'null'], description: "what it adds for this node's choice"}}}
    route_id: {type: object, properties: {route_id: {type: [string, 'null']},
      expires_at: {type: [string, 'null'], format: date-time, description: "unless it is used before"}}}
    resource: {type: object, properties: {name: {type: [string, 'null']}, protocol: {type: [string, 'null']},
      node_name: {type: [string, 'null']}, egress_pool_name: {type: [string, 'null']},
      target_ref: {type: [string, 'null']}, organization_id: {type: [string, 'null'], description: "null: the
      platform's own"}, created_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, egress_pool_id: {type: [string, 'null']},
      credential_ref: {type: [string, 'null']}, local_allowed: {type: [boolean, 'null']},
      legacy_rdp_allowed: {type: [boolean, 'null']}, updated_at: {type: [string, 'null'], format: date-time},
      node_id: {type: [string, 'null'], description: "null with egress_pool_id null: nobody serves it now"},
      purpose: {type: [string, 'null'], description: "what it is for, in a line"}}}
    user: {type: object, properties: {login: {type: [string, 'null']}, status: {type: string},
      roles: {type: [array, 'null'], items: {type: string}}, factor: {type: [string, 'null'], description: "passkey,
      password, both with a comma, provider or service-account; null: none"},
      devices: {type: [array, 'null'], items: {type: string}},
      team_names: {type: [array, 'null'], items: {type: string}},
      resources: {type: [array, 'null'], items: {type: string}},
      created_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, created_by_user_id: {type: [string, 'null']},
      updated_at: {type: [string, 'null'], format: date-time},
      linked_accounts: {type: [array, 'null'], items: {type: string}, description: "identity provider accounts that
      also log in as this user, as PROVIDER:SUBJECT"}}}
    team: {type: object, properties: {name: {type: [string, 'null']}, members_count: {type: [integer, 'null']},
      resources: {type: [array, 'null'], items: {type: string}},
      created_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      fed_by: {type: [string, 'null'], description: "PROVIDER:GROUP of a company's sign-in"},
      cluster_id: {type: [string, 'null']}, created_by_user_id: {type: [string, 'null']},
      member_names: {type: [array, 'null'], items: {type: string}, description: "of one team"}}}
    idp: {type: object, properties: {name: {type: [string, 'null']}, issuer: {type: [string, 'null']},
      client_id: {type: [string, 'null']}, group_names: {type: [array, 'null'], items: {type: string}, description: "fed
      by it"}, people_count: {type: [integer, 'null']}, created_at: {type: [string, 'null'], format: date-time},
      id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']}, created_by_user_id: {type: [string, 'null']},
      removed_names: {type: [array, 'null'], items: {type: string}, description: "who was removed, and stays out"},
      own_ca: {type: [boolean, 'null']}, local_allowed: {type: [boolean, 'null']},
      sign_in_url: {type: [string, 'null'], description: "where people sign in; null until most authorities have seen
      it"}}}
    idp_key: {type: object, properties: {kid: {type: [string, 'null']},
      node_names: {type: [array, 'null'], items: {type: string}}, seen_at: {type: [string, 'null'], format: date-time},
      state: {type: string}, public_key: {type: [string, 'null'], description: "as DER, in hex"}}}
    person: {type: object, properties: {login: {type: [string, 'null']}, device: {type: [string, 'null']},
      roles: {type: [array, 'null'], items: {type: string}, description: "one in an organization is ROLE@ORGANIZATION"},
      local_admin: {type: [string, 'null'], description: "as the cluster says"}, device_id: {type: [string, 'null']},
      needs_code: {type: [boolean, 'null']}, can: {type: [array, 'null'], items: {type: string}, description: "methods"},
      resources: {type: [array, 'null'], items: {type: object}, description: "what they may use"},
      page: {type: [string, 'null'], description: "where browsers find the page of the node that answers; absent when
      it has none"}, pages: {type: [string, 'null'], description: "by a web ingress: below which name it has internal
      pages, apps.example.com"}}}
    login: {type: object, properties: {chain: {type: [string, 'null'], description: "certificates, PEM"},
      cluster_id: {type: [string, 'null']}, cluster_name: {type: [string, 'null']}, root: {type: [string, 'null']},
      proof: {type: [string, 'null']}}}
    device: {type: object, properties: {login: {type: [string, 'null']}, name: {type: [string, 'null']},
      node_name: {type: [string, 'null']}, trust_state: {type: string},
      created_at: {type: [string, 'null'], format: date-time}, expires_at: {type: [string, 'null'], format: date-time},
      id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']}, user_id: {type: [string, 'null']},
      node_id: {type: [string, 'null']}, public_key: {type: [string, 'null']},
      revoked_at: {type: [string, 'null'], format: date-time}}}
    providers: {type: object, properties: {page: {type: [string, 'null'], description: "the address of this
      authority's page, where a provider sends people back to"},
      providers: {type: [array, 'null'], items: {type: object}, description: "name, client_id, sign_in_url, and
      sign_out_url where it has one, of each"}, unseen_names: {type: [array, 'null'], items: {type: string},
      description: "of others, which most authorities have yet to see"}}}
    id_token: {type: object, properties: {id_token: {type: [string, 'null']}}}
    computer: {type: object, properties: {id: {type: [string, 'null']}, cluster_id: {type: [string, 'null'],
      description: "what its token says besides the secret"}, root_fingerprint: {type: [string, 'null'], description:
      "what its token says besides the secret"}, addresses: {type: [string, 'null'], description: "what its token says
      besides the secret"}, authority_set_pin: {type: [string, 'null'], description: "what its token says besides the
      secret"}}}
    factor: {type: object, properties: {kind: {type: [string, 'null']}, name: {type: [string, 'null']},
      site: {type: [string, 'null']}, has_totp: {type: [boolean, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      credential_id: {type: [string, 'null']}}}
    codes: {type: object, properties: {count: {type: [integer, 'null']}}}
    grant: {type: object, properties: {subject_name: {type: [string, 'null']}, subject_kind: {type: [string, 'null']},
      resource_name: {type: [string, 'null']}, expires_at: {type: [string, 'null'], format: date-time},
      hours: {type: [string, 'null']}, approval: {type: [boolean, 'null']}, ssh_logins: {type: [string, 'null'],
      description: "null: as who they are"}, id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']},
      subject_id: {type: [string, 'null']}, resource_id: {type: [string, 'null']}, protocol: {type: [string, 'null']},
      organization_id: {type: [string, 'null']}, created_by_user_id: {type: [string, 'null']},
      warnings: {type: [array, 'null'], items: {type: string}, description: "of a new grant of a network: what keeps
      its hosts from the other one"}, record: {type: [string, 'null'], description: "try or must: terminals and
      desktops in browsers are recorded; null: they are not"}, max_session_ms: {type: [integer, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, clipboard: {type: [string, 'null'], description: "of
      desktops in browsers: in, out or none; null: both ways"}}}
    who: {type: object, properties: {login: {type: [string, 'null']}, team_name: {type: [string, 'null']},
      resource_name: {type: [string, 'null']}, ssh_logins: {type: [string, 'null']},
      expires_at: {type: [string, 'null'], format: date-time}, hours: {type: [string, 'null']},
      approval: {type: [boolean, 'null']}, grant_id: {type: [string, 'null']}, user_id: {type: [string, 'null']},
      resource_id: {type: [string, 'null']}, subject_kind: {type: [string, 'null']}, status: {type: [string, 'null']},
      max_session_ms: {type: [integer, 'null']}}}
    lease: {type: object, properties: {login: {type: [string, 'null']}, resource_name: {type: [string, 'null']},
      entry_node_name: {type: [string, 'null']}, status: {type: string},
      expires_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, user_id: {type: [string, 'null']}, device_id: {type: [string, 'null']},
      device_name: {type: [string, 'null']}, resource_id: {type: [string, 'null']},
      organization_id: {type: [string, 'null']}, service_class: {type: [string, 'null']},
      entry_node_id: {type: [string, 'null']}, grant_id: {type: [string, 'null']},
      approved_by_user_id: {type: [string, 'null']}, issued_at: {type: [string, 'null'], format: date-time},
      stream_path: {type: [string, 'null'], description: "of a desktop's batches; else null"},
      stream_media_type: {type: [string, 'null'], description: "of a desktop's batches; else null"}}}
    session: {type: object, properties: {login: {type: [string, 'null']}, resource_name: {type: [string, 'null']},
      entry_node_name: {type: [string, 'null']}, opened_at: {type: [string, 'null'], format: date-time},
      closed_at: {type: [string, 'null'], format: date-time}, reason: {type: [string, 'null']},
      id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']}, user_id: {type: [string, 'null']},
      device_name: {type: [string, 'null']}, resource_id: {type: [string, 'null']}, lease_id: {type: [string, 'null']},
      entry_node_id: {type: [string, 'null']}, egress_node_id: {type: [string, 'null']},
      egress_node_name: {type: [string, 'null']}, bytes_in: {type: [integer, 'null']},
      bytes_out: {type: [integer, 'null']}, recording: {type: [string, 'null'], description: "of the terminal: `rap
      session watch`; null: there is none"}}}
    recording: {type: object, properties: {text: {type: [string, 'null'], description: "lines of an asciicast, version
      2"}, next: {type: [integer, 'null'], description: "what follows begins there"}, more: {type: [boolean, 'null'],
      description: "there is more already"}}}
    workload: {type: object, properties: {name: {type: [string, 'null']}, state: {type: string, description: "the
      worst of any node's"}, running_count: {type: [integer, 'null'], description: "nodes where it runs and is ready"},
      nodes_count: {type: [integer, 'null'], description: "nodes that are to run it"},
      restarts: {type: [integer, 'null']}, places: {type: [array, 'null'], items: {type: string}},
      updated_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      cluster_id: {type: [string, 'null'], description: "JSON"}, manifest: {type: [string, 'null'], description: "JSON"},
      desired: {type: [string, 'null'], description: "running or stopped"},
      created_at: {type: [string, 'null'], format: date-time}, digest: {type: [string, 'null'], description: "of a
      manifest with `privileges` or `user: root`, and of its places: what a second person approves"},
      applied_by: {type: [string, 'null'], description: "who applied the manifest"},
      approved_by: {type: [string, 'null'], description: "null: nobody yet"}, rollout: {type: [string, 'null'],
      description: "how the last rollout of a manifest is; null: there was none"},
      instances: {type: [array, 'null'], items: {type: object}, description: "one node each: how it is there; of one
      workload only"}}}
    workload_log: {type: object, properties: {text: {type: [string, 'null']}, node_name: {type: [string, 'null']},
      cursor: {type: [string, 'null'], description: "what follows is there"}, skipped_bytes: {type: [integer, 'null'],
      description: "that were written since the cursor, and are gone"}, more: {type: [boolean, 'null'], description: "there
      is more already"}}}
    workspace: {type: object, properties: {schema_version: {type: [string, 'null']},
      sessions: {type: [array, 'null'], items: {type: object}, description: "each with its state, times, queue and
      counters"}, active_count: {type: [integer, 'null']}, terminal_count: {type: [integer, 'null']},
      adapter_runtime_readiness: {type: [object, 'null'], description: "what a worker is ready for, and why not"}}}
    workspace_control: {type: object, properties: {schema_version: {type: [string, 'null']},
      adapter_session_id: {type: [string, 'null']}, action: {type: [string, 'null']},
      previous_state: {type: [string, 'null']}, session_state: {type: [string, 'null']}}}
    workspace_mailbox: {type: object, properties: {adapter_session_id: {type: [string, 'null']},
      events: {type: [array, 'null'], items: {type: object}, description: "what became of each batch"},
      returned_count: {type: [integer, 'null']}, skipped_count: {type: [integer, 'null']},
      mailbox_depth: {type: [integer, 'null']}, empty: {type: [boolean, 'null']}}}
    workspace_consumers: {type: object, properties: {adapter_session_id: {type: [string, 'null']},
      consumers: {type: [array, 'null'], items: {type: object}, description: "readers of the mailbox, each with its
      cursor"}, consumer_count: {type: [integer, 'null']}, consumer_capacity: {type: [integer, 'null']}}}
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
      place: {type: [integer, 'null'], description: "in the chain of this node and kind"}}}
    workspace_check: {type: object, properties: {node_name: {type: [string, 'null']}, kind: {type: [string, 'null']},
      binary: {type: [boolean, 'null'], description: "whether it passes"}, supervisor: {type: [boolean, 'null'],
      description: "whether it passes"}, health_probe: {type: [boolean, 'null'], description: "whether it passes"},
      payload: {type: [boolean, 'null'], description: "whether it passes"}, sha256: {type: [string, 'null'],
      description: "of the worker's program"}, detail: {type: [string, 'null'], description: "what keeps it from
      passing"}, next_gate: {type: [string, 'null'], description: "that somebody has to pass; empty: desktops are open"}}}
    workspace_report: {type: object, properties: {schema_version: {type: [string, 'null']},
      node_id: {type: [string, 'null']}, node_name: {type: [string, 'null']}, kind: {type: [string, 'null']},
      mode: {type: [string, 'null'], description: "real_adapter, contract_probe"}, status: {type: [string, 'null'],
      description: "ready, degraded"}, decision: {type: [string, 'null'], description: "enabled, blocked"},
      reason: {type: [string, 'null']}, next_gate: {type: [string, 'null']}, next_action: {type: [string, 'null']},
      payload_traffic: {type: [string, 'null']}, digest: {type: [string, 'null']}, previous: {type: [string, 'null']},
      gates: {type: [array, 'null'], items: {type: object}, description: "in their order, each with its result:
      passed, stopped or missing"}, missing_gates: {type: [array, 'null'], items: {type: string}},
      total_count: {type: [integer, 'null']}, passed_count: {type: [integer, 'null']},
      blocking_count: {type: [integer, 'null']}, sessions: {type: [object, 'null'], description: "as `rap workspace
      show` there; null: the node does not answer"}}}
    vpn: {type: object, properties: {name: {type: [string, 'null']}, network: {type: [string, 'null']},
      state: {type: string, description: "running, waiting, blocked, disabled; unknown: its node is silent"},
      owner_name: {type: [string, 'null'], description: "that leads there"},
      owned_at: {type: [string, 'null'], format: date-time}, node_names: {type: [array, 'null'], items: {type: string},
      description: "who may lead there"}, detail: {type: [string, 'null']}, cause: {type: [string, 'null'],
      description: "of the last change: created, moved, taken_over, fenced"}, address: {type: [string, 'null']},
      real_network: {type: [string, 'null'], description: "what its hosts have, if people reach them by other
      addresses"}, nat: {type: [string, 'null'], description: "on; off: its hosts see each person's own address within
      the tunnel"}, route_count: {type: [integer, 'null'], description: "how many route policies it has"},
      created_at: {type: [string, 'null'], format: date-time}, id: {type: [string, 'null']},
      routes: {type: [array, 'null'], items: {type: object}, description: "of one network: its route policies in the
      order in which they decide, each cidr, action, priority, qos_class"},
      warnings: {type: [array, 'null'], items: {type: string}, description: "of one network: what keeps its hosts from
      a network that it is joined to, or theirs from it"}, cluster_id: {type: [string, 'null']},
      owner_node_id: {type: [string, 'null']}, peer: {type: [string, 'null']}, credential_ref: {type: [string, 'null']},
      desired_state: {type: [string, 'null'], description: "enabled, disabled"}, token: {type: [integer, 'null'],
      description: "rises with each change of the node"}}}
    vpn_route: {type: object, properties: {name: {type: [string, 'null']}, cidr: {type: [string, 'null']},
      action: {type: [string, 'null'], description: "reach, around, refuse"}, priority: {type: [integer, 'null']},
      qos_class: {type: [string, 'null']}, created_at: {type: [string, 'null'], format: date-time},
      id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']}, vpn_connection_id: {type: [string, 'null']}}}
    release: {type: object, properties: {version: {type: [string, 'null']}, channel: {type: [string, 'null'],
      description: "current, candidate, stable: the one before"},
      systems: {type: [array, 'null'], items: {type: string}}, blocked: {type: [boolean, 'null']},
      created_at: {type: [string, 'null'], format: date-time}, number: {type: [integer, 'null'], description: "rises
      from release to release"}, id: {type: [string, 'null']}, cluster_id: {type: [string, 'null']},
      floor: {type: [integer, 'null'], description: "who has run it goes back to none before that number"}}}
    release_piece: {type: object, properties: {have: {type: [integer, 'null'], description: "bytes of the file that
      are here"}}}
    release_keys: {type: object, properties: {keys: {type: [array, 'null'], items: {type: string}},
      need: {type: [integer, 'null'], description: "so many have to sign"}, cluster_id: {type: [string, 'null']},
      seq: {type: [integer, 'null']}, named_at: {type: [string, 'null'], format: date-time}}}
    rollout: {type: object, properties: {version: {type: [string, 'null'], description: "to which nodes are brought;
      of a manifest, its workload"}, status: {type: string, description: "running, paused, halted, done, ended:
      another one took its place"}, done_count: {type: [integer, 'null']}, failed_count: {type: [integer, 'null']},
      detail: {type: [string, 'null']}, created_at: {type: [string, 'null'], format: date-time},
      at_most: {type: [integer, 'null'], description: "nodes at once"}, id: {type: [string, 'null']},
      cluster_id: {type: [string, 'null']}, release_id: {type: [string, 'null']},
      before_version: {type: [string, 'null']}, workload: {type: [string, 'null'], description: "whose manifest it
      brings; null: a release"}, manifest: {type: [string, 'null'], description: "of a workload: as there"},
      digest: {type: [string, 'null'], description: "of a workload: as there"},
      ended_at: {type: [string, 'null'], format: date-time}, back: {type: [boolean, 'null']},
      failures: {type: [integer, 'null'], description: "so many may fail"}, window_ms: {type: [integer, 'null']},
      watch_ms: {type: [integer, 'null']}, canary: {type: [array, 'null'], items: {type: string}},
      rings: {type: [array, 'null'], items: {type: string}}, nodes: {type: [array, 'null'], items: {type: object},
      description: "each node: its version, and how far it is; of one rollout only"}}}
    rollout_pin: {type: object, properties: {node_id: {type: [string, 'null']}, node_name: {type: [string, 'null']},
      pinned: {type: [boolean, 'null']}}}
    leak: {type: object, properties: {what: {type: [string, 'null']}, name: {type: [string, 'null']},
      why: {type: [string, 'null']}, fields: {type: [string, 'null'], description: "as the node holds it"}}}
    config_copies: {type: object, properties: {copies: {type: [integer, 'null']}}}
paths:
  /livez:
    get: {operationId: live.show, tags: [live], x-right: self, summary: "the process serves requests",
      parameters: [{$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/live'}, default: {$ref: '#/components/responses/problem'}}}
  /readyz:
    get: {operationId: ready.show, tags: [ready], x-right: self, summary: "this node is ready; 503 when it is not",
      parameters: [{$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/ready'}, '503': {$ref: '#/components/responses/ready'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/status:
    get: {operationId: status.show, tags: [status], x-right: auditor, summary: "this node: identity, roles, authority,
      quorum", parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/status'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/metrics:
    get: {operationId: status.metrics, tags: [status], x-right: auditor, summary: "numbers of this node in the text
      exposition format of Prometheus", parameters: [{$ref: '#/components/parameters/timeout'}],
      responses: {'200': {description: done, content: {text/plain: {schema: {type: string}}}}}}
  /v1/config:
    get: {operationId: config.show, tags: [config], x-right: auditor, summary: "the signed configuration this node
      holds", parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/config'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/config/verify:
    get: {operationId: config.verify, tags: [config], x-right: auditor, summary: "check its signature, chain, scope
      and age", parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/verified_config'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/fabric/sessions:
    get: {operationId: fabric.sessions, tags: [fabric], x-right: auditor, summary: "this node's QUIC sessions",
      parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/fabric_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/cluster:
    get: {operationId: cluster.show, tags: [cluster], x-right: auditor, summary: "the cluster: health, roles without a
      holder, alarms", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/cluster'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: cluster.update, tags: [cluster], x-right: cluster_admin, summary: "name, region, metadata,
      sampling of heartbeats, MFA policy", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {name: {type: string, description: "what it is called"}, region: {type: string, description: "where
      it is"}, metadata: {type: string, description: "an object of yours"}, test_telemetry: {type: boolean,
      description: "mark its telemetry as a test's"}, heartbeat_sample: {type: string, examples: [15m], description: "keep
      an observation of each node this often (first 15m)"}, factors: {type: string, enum: ["optional", "privileged",
      "required"], description: "who needs an MFA factor: no user, owners and platform administrators, or all
      administrators; needs the role owner"}}}}}}, responses: {'200': {$ref: '#/components/responses/cluster'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/cluster/leftovers:
    get: {operationId: cluster.leftovers, tags: [cluster], x-right: auditor, summary: "roles, grants and users that an
      earlier version may have left behind", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/leftover_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/cluster/local-admin:
    patch: {operationId: cluster.local_admin, tags: [cluster], x-right: owner, summary: "whether root on an
      authority's host administers, with the owner's signature",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [read_only, seq,
      signature], properties: {read_only: {type: boolean, description: "only people who sign decide"}, seq: {type: integer,
      minimum: 0, description: "one more than local_admin_seq of the cluster"}, signature: {type: string, description:
      "of {cluster id, epoch, seq, read_only}, with the root key, in hex"}}}}}},
      responses: {'200': {$ref: '#/components/responses/local_admin'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/cluster/capabilities:
    post: {operationId: capability.policy, tags: [capability], x-right: cluster_admin, summary: "verify this
      capability whoever reports it", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [capability], properties: {capability: {type: string}, manual: {type: boolean, description: "not any
      more: `rap node verify` each"}}}}}}, responses: {'200': {$ref: '#/components/responses/capability'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/groups:
    get: {operationId: group.list, tags: [group], x-right: auditor, summary: "folders of nodes: sites, regions,
      owners, rings", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/group_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: group.create, tags: [group], x-right: cluster_admin, summary: "make a group",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [name],
      properties: {name: {type: string}, parent: {type: string, description: "inside this group"}, kind: {type: string,
      description: "what it stands for: site, region, owner, ring ..."}}}}}},
      responses: {'201': {$ref: '#/components/responses/group'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/groups/{id}:
    get: {operationId: group.show, tags: [group], x-right: auditor, summary: "one group, and who is in it",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/group'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: group.move, tags: [group], x-right: cluster_admin, summary: "rename a group, or put it
      elsewhere", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {name: {type: string, description: "its new name"}, parent: {type: string, description: "inside this
      group; / is the top"}}}}}}, responses: {'200': {$ref: '#/components/responses/group'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: group.delete, tags: [group], x-right: cluster_admin, summary: "delete an empty group",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/group'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/organizations:
    get: {operationId: organization.list, tags: [organization], x-right: organization_admin, summary: "whose roles,
      pools, intents and resources there are", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/organization_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/organizations/{id}:
    get: {operationId: organization.show, tags: [organization], x-right: organization_admin, summary: "one
      organization", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/organization'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: organization.set, tags: [organization], x-right: platform_admin, summary: "name an
      organization, mark its telemetry as a test's", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {name: {type: string,
      description: "what people call it"}, test_telemetry: {type: boolean, description: "mark its telemetry as a
      test's"}}}}}}, responses: {'200': {$ref: '#/components/responses/organization'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: organization.delete, tags: [organization], x-right: platform_admin, summary: "delete an
      organization that has nothing", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/organization'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/organizations/{id}/panel:
    get: {operationId: organization.panel, tags: [organization], x-right: organization_user, summary: "an organization
      as its own people see it", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/panel'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/memberships:
    get: {operationId: membership.list, tags: [membership], x-right: auditor, summary: "memberships of nodes",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/membership_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/alerts:
    get: {operationId: alert.list, tags: [alert], x-right: auditor, summary: "what wants somebody's attention, and
      what did", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: status, in: query, schema: {type: string, enum: ["open", "over"]}, description: "only those"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/alert_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/alerts/{id}:
    get: {operationId: alert.show, tags: [alert], x-right: auditor, summary: "one alert",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/alert'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/alerts/{id}/mute:
    post: {operationId: alert.mute, tags: [alert], x-right: cluster_admin, summary: "tell nobody of this for a while,
      also when it comes again", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {for: {type: string,
      examples: [15m], description: "default 8h, at most 90d; 1s ends it"}}}}}},
      responses: {'200': {$ref: '#/components/responses/alert'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/audit:
    get: {operationId: audit.list, tags: [audit], x-right: auditor, summary: "what happened and who did it",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "words in it; -word: without"},
      {name: actor, in: query, schema: {type: string}, description: "only what this person did"},
      {name: event_type, in: query, schema: {type: string}, description: "400 when there is no such event"},
      {name: subject_id, in: query, schema: {type: string}, description: "an id, or its end"},
      {name: node, in: query, schema: {type: string}, description: "only of this node"},
      {name: category, in: query, schema: {type: string, enum: ["membership", "roles", "certificates", "authority",
      "health", "access", "faults", "security"]}, description: "membership, roles, certificates, authority, health,
      access or security"}, {name: order, in: query, schema: {type: string, enum: ["oldest", "newest"]}, description:
      "what comes first; next_cursor leads on in the same direction"}, {name: names, in: query, schema: {type: string},
      description: "with actor_name, actor_host and subject_name, as they are called now"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/audit_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/audit/verify:
    get: {operationId: audit.verify, tags: [audit], x-right: auditor, summary: "recompute the hash chain",
      parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/verified_audit'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/audit/segments/{id}:
    get: {operationId: audit.segment, tags: [audit], x-right: auditor, summary: "a piece of a file with old events, as
      backups keep it", parameters: [{$ref: '#/components/parameters/id'}, {name: offset, in: query, schema: {type: integer,
      minimum: 0}}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/segment'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/tokens:
    get: {operationId: token.list, tags: [token], x-right: auditor, summary: "join tokens (never their secrets)",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/token_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: token.create, tags: [token], x-right: cluster_admin, summary: "make a join token; it is shown
      once", parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {ttl: {type: string,
      examples: [15m], description: "at most 30d"}, max_uses: {type: integer, minimum: 0}, roles: {type: array,
      items: {type: string}, description: "roles a joiner may ask for"}, name: {type: string, description: "only a
      node of this name may join; 'web-*' is a pattern, ? one character"}, sources: {type: array,
      items: {type: string}, description: "only hosts at these addresses may join: 10.0.0.0/8, 2001:db8::/32 or one
      address"}, auto_approve: {type: boolean, description: "the leader approves hosts that fit the limits"},
      secret_hash: {type: string, description: "SHA-256 of a secret the caller made; without it the server makes one"}}}}}},
      responses: {'201': {$ref: '#/components/responses/token'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/tokens/{id}:
    get: {operationId: token.show, tags: [token], x-right: auditor, summary: "one token",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/token'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: token.revoke, tags: [token], x-right: cluster_admin, summary: "make a join token useless",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/token'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/requests:
    get: {operationId: request.list, tags: [request], x-right: auditor, summary: "hosts that asked to join",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: status, in: query, schema: {type: string, enum: ["pending", "approved", "rejected", "expired"]},
      description: "pending, approved, rejected or expired"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/request_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/requests/{id}:
    get: {operationId: request.show, tags: [request], x-right: auditor, summary: "one request: facts, capabilities,
      source, fingerprint", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/request'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/requests/{id}/approve:
    post: {operationId: request.approve, tags: [request], x-right: cluster_admin, summary: "admit a host whose
      fingerprint you compared", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [fingerprint],
      properties: {fingerprint: {type: string, description: "64 hex digits, or the first 16"}}}}}},
      responses: {'200': {$ref: '#/components/responses/request'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/requests/{id}/reject:
    post: {operationId: request.reject, tags: [request], x-right: cluster_admin, summary: "turn a host away",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [reason], properties: {reason: {type: string, description: "why; kept in the audit"}}}}}},
      responses: {'200': {$ref: '#/components/responses/request'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes:
    get: {operationId: node.list, tags: [node], x-right: auditor, summary: "nodes of the cluster",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: group, in: query, schema: {type: string}, description: "only those in this group, or in one inside it"},
      {name: health, in: query, schema: {type: string}, description: "unwell, or healthy, degraded, unhealthy, stale"},
      {name: role, in: query, schema: {type: string}, description: "only those that have it"},
      {name: q, in: query, schema: {type: string}, description: "words of its name, address or roles; -word: without"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/node_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/node-counts:
    get: {operationId: node.count, tags: [node], x-right: auditor, summary: "how many nodes there are, and how many
      are not well", parameters: [{name: group, in: query, schema: {type: string}, description: "only those in this
      group, or in one inside it"}, {name: health, in: query, schema: {type: string}, description: "unwell, or
      healthy, degraded, unhealthy, stale"}, {name: role, in: query, schema: {type: string}, description: "only those
      that have it"}, {name: q, in: query, schema: {type: string}, description: "words of its name, address or roles;
      -word: without"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/node_count_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}:
    get: {operationId: node.show, tags: [node], x-right: auditor, summary: "one node, by name, id, or the end of its
      id", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/node'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: node.rename, tags: [node], x-right: cluster_admin, summary: "give a node another name",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name], properties: {name: {type: string}}}}}},
      responses: {'200': {$ref: '#/components/responses/node'}, default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: node.remove, tags: [node], x-right: cluster_admin, summary: "take a revoked node out of the
      lists", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/node'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/services:
    get: {operationId: node.services, tags: [node], x-right: auditor, summary: "what a node does for the cluster, and
      how that is", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/service_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/revoke:
    post: {operationId: node.revoke, tags: [node], x-right: cluster_admin, summary: "ban a node's key for ever and cut
      its sessions", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [reason],
      properties: {reason: {type: string, description: "why; kept in the audit"}, force: {type: boolean, description:
      "even the seed of an open split"}}}}}}, responses: {'200': {$ref: '#/components/responses/node'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/ping:
    post: {operationId: node.ping, tags: [node], x-right: cluster_admin, summary: "test the way from this node to
      another, and how long it takes", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {via: {type: string,
      description: "go through this relay, whatever other way there is"}, count: {type: integer, minimum: 0,
      description: "pings (default 1, at most 1000)"}, size: {type: integer, minimum: 0, description: "bytes in each
      (default 64, at most 65536)"}, bytes: {type: integer, minimum: 0, description: "then a transfer of N bytes (at
      most 1 GiB)"}, pace: {type: string, examples: [15m], description: "60 kB of them each T, to see a stream live on"}}}}}},
      responses: {'200': {$ref: '#/components/responses/ping'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/disable:
    post: {operationId: node.disable, tags: [node], x-right: cluster_admin, summary: "suspend a node's membership: it
      authorizes nothing until enabled", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [reason],
      properties: {reason: {type: string, description: "why; kept in the audit"}, force: {type: boolean, description:
      "even the seed of an open split"}}}}}}, responses: {'200': {$ref: '#/components/responses/node'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/enable:
    post: {operationId: node.enable, tags: [node], x-right: cluster_admin, summary: "give a disabled node its
      membership back", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "why; kept in the audit"}}}}}}, responses: {'200': {$ref: '#/components/responses/node'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/telemetry:
    post: {operationId: node.update, tags: [node], x-right: cluster_admin, summary: "mark a node's telemetry as a
      test's", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [test_telemetry], properties: {test_telemetry: {type: boolean}}}}}},
      responses: {'200': {$ref: '#/components/responses/node'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/group:
    post: {operationId: node.group, tags: [node], x-right: cluster_admin, summary: "put a node into a group, or into
      none", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {group: {type: string, description: "absent: in none"}}}}}},
      responses: {'200': {$ref: '#/components/responses/membership'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/verify:
    post: {operationId: node.verify, tags: [node], x-right: cluster_admin, summary: "vouch for a capability that a
      node reports", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [capability],
      properties: {capability: {type: string}, withdraw: {type: boolean, description: "it is only reported again"}}}}}},
      responses: {'200': {$ref: '#/components/responses/node'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/mesh:
    post: {operationId: node.mesh, tags: [node], x-right: cluster_admin, summary: "what one node's overlay is like: on
      or off, size, place, trust", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {overlay: {type: string,
      enum: ["on", "off", "inherit"], description: "inherit: as the cluster"}, synthetic: {type: string, enum: ["on",
      "off", "inherit"], description: "inherit: as the cluster"}, kind: {type: string, enum: ["auto", "thin", "normal",
      "core"], description: "auto, thin, normal or core"}, region: {type: string, description: "where it is; none: not
      known"}, bandwidth_mbps: {type: integer, minimum: 0, description: "of its line, in Mbit/s; 0: not known"},
      trust: {type: integer, minimum: 0, description: "0 to 100 (first 100)"}}}}}},
      responses: {'200': {$ref: '#/components/responses/node_mesh'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/nodes/{id}/heartbeats:
    get: {operationId: node.heartbeats, tags: [node], x-right: auditor, summary: "a node's last observations",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/heartbeat_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/cluster/roles:
    post: {operationId: role.require, tags: [role], x-right: cluster_admin, summary: "require a role: show a gap while
      no node can do it", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [role], properties: {role: {type: string}, not: {type: boolean, description: "not any more"}}}}}},
      responses: {'200': {$ref: '#/components/responses/requirement'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/role-kinds:
    get: {operationId: role.kinds, tags: [role], x-right: auditor, summary: "the roles that there are, and who does
      them", parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/role_kind_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/roles:
    get: {operationId: role.list, tags: [role], x-right: auditor, summary: "role assignments",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: node, in: query, schema: {type: string}, description: "of one node"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/role_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: role.assign, tags: [role], x-right: cluster_admin, summary: "let a node do something",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [node, role],
      properties: {node: {type: string}, role: {type: string}, organization_id: {type: string, description: "only for
      this organization"}}}}}}, responses: {'201': {$ref: '#/components/responses/role'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/roles/unassign:
    post: {operationId: role.unassign, tags: [role], x-right: cluster_admin, summary: "take a role away",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [node, role],
      properties: {node: {type: string}, role: {type: string}, organization_id: {type: string, description: "only for
      this organization"}}}}}}, responses: {'200': {$ref: '#/components/responses/role'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/authorities:
    get: {operationId: authority.list, tags: [authority], x-right: auditor, summary: "the nodes that decide",
      parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/authority_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: authority.add, tags: [authority], x-right: owner, summary: "make a node an authority; needs
      the owner's root key", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [node, issuer], properties: {node: {type: string}, issuer: {type: string, description: "the issuing CA
      certificate as hex DER"}}}}}}, responses: {'202': {$ref: '#/components/responses/authority'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/authorities/prepare:
    post: {operationId: authority.prepare, tags: [authority], x-right: recovery_admin, summary: "ask a node for the
      request of its issuing key", parameters: [{$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [node], properties: {node: {type: string}}}}}},
      responses: {'200': {$ref: '#/components/responses/prepared'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/authorities/{id}/renew:
    post: {operationId: authority.renew, tags: [authority], x-right: owner, summary: "certify an authority's CA anew;
      needs the owner's root key", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [issuer],
      properties: {issuer: {type: string, description: "the CA certificate, DER in hex"}}}}}},
      responses: {'200': {$ref: '#/components/responses/authority'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/authorities/{id}:
    delete: {operationId: authority.remove, tags: [authority], x-right: recovery_admin, summary: "take an authority
      out; it can neither vote nor read afterwards", parameters: [{$ref: '#/components/parameters/id'},
      {name: reason, in: query, schema: {type: string}, description: "why; kept in the audit"},
      {name: force, in: query, schema: {type: string}, description: "also when fewer losses are survived afterwards"},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/authority'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/authorities/{id}/promote:
    post: {operationId: authority.promote, tags: [authority], x-right: recovery_admin, summary: "let a demoted
      authority vote again, once it has caught up", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "why; kept in the audit"}}}}}}, responses: {'200': {$ref: '#/components/responses/authority'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/authorities/{id}/demote:
    post: {operationId: authority.demote, tags: [authority], x-right: recovery_admin, summary: "keep an authority
      without a vote", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "why; kept in the audit"}, force: {type: string, description: "also when fewer losses are survived
      afterwards"}}}}}}, responses: {'200': {$ref: '#/components/responses/authority'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/authorities/transfer:
    post: {operationId: authority.transfer, tags: [authority], x-right: recovery_admin, summary: "hand leadership
      over, to N or to whoever is fit", parameters: [{$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {node: {type: string}}}}}}, responses: {'200': {$ref: '#/components/responses/leadership'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/trust/authority-set:
    post: {operationId: authority.anchor, tags: [authority], x-right: owner, summary: "vouch for the authorities as
      they are; needs the owner's root key", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [authority_set], properties: {authority_set: {type: string, description: "the signed authority set,
      msgpack in hex"}}}}}}, responses: {'200': {$ref: '#/components/responses/trust'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/backups:
    post: {operationId: backup.create, tags: [backup], x-right: recovery_admin, summary: "make a backup at a
      linearizable index; it is read in pieces and kept for a minute",
      parameters: [{$ref: '#/components/parameters/timeout'}],
      responses: {'201': {$ref: '#/components/responses/backup'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/backups/{id}:
    get: {operationId: backup.read, tags: [backup], x-right: recovery_admin, summary: "a piece of it, at most 512 KiB",
      parameters: [{$ref: '#/components/parameters/id'}, {name: offset, in: query, required: true, schema: {type: integer,
      minimum: 0}}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/piece'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/terms:
    get: {operationId: term.list, tags: [term], x-right: auditor, summary: "who led, when, in which epoch",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/term_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/faults:
    get: {operationId: fault.list, tags: [fault], x-right: auditor, summary: "faults that people injected",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: status, in: query, schema: {type: string}, description: "\"on\": only those that are"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/fault_page'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: fault.allow, tags: [fault], x-right: cluster_admin, summary: "allow faults, with the owner's
      signature, or forbid them, which ends what is on",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [allowed],
      properties: {allowed: {type: boolean}, seq: {type: integer, minimum: 0, description: "to allow: one more than
      faults_seq of the cluster"}, signature: {type: string, description: "to allow: of {cluster id, seq}, with the
      root key, in hex"}}}}}}, responses: {'200': {$ref: '#/components/responses/permit'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: fault.inject, tags: [fault], x-right: cluster_admin, summary: "break something on purpose, for
      a while; it begins about a second after the answer",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [kind, nodes, for],
      properties: {kind: {type: string, description: "`rap help fault inject` lists them"}, nodes: {type: array,
      items: {type: string}, description: "whom it befalls"}, from: {type: array, items: {type: string}, description:
      "only what passes between them and these; none is all others"}, one_way: {type: boolean, description: "partition:
      they still hear the others"}, amount: {type: string, description: "50ms or 10%"}, for: {type: string,
      examples: [15m], description: "1s to 1h"}, reason: {type: string, description: "why; kept in the audit"},
      force: {type: boolean, description: "even if no authority is left that could clear it"}}}}}},
      responses: {'201': {$ref: '#/components/responses/fault'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/faults/clear:
    post: {operationId: fault.clear, tags: [fault], x-right: cluster_admin, summary: "end one fault, or all, on every
      node in reach", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {id: {type: string, description: "none is all"}, reason: {type: string, description: "why; kept in
      the audit"}}}}}}, responses: {'200': {$ref: '#/components/responses/cleared'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/faults/{id}:
    get: {operationId: fault.show, tags: [fault], x-right: auditor, summary: "one fault",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/fault'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/partitions:
    get: {operationId: partition.list, tags: [partition], x-right: auditor, summary: "authorities that lost contact,
      now and before", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/partition_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/partitions/{id}:
    get: {operationId: partition.show, tags: [partition], x-right: auditor, summary: "one partition: who was out,
      since when, how it ended", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/partition'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/partitions/probe:
    post: {operationId: partition.probe, tags: [partition], x-right: recovery_admin, summary: "ask every voter what it
      sees; what a promotion of this side would do, and the statement to sign",
      parameters: [{$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/plan'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/partitions/promote:
    post: {operationId: partition.promote, tags: [partition], x-right: owner, summary: "go on with this side of a
      partition; needs the owner's root key", parameters: [{$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [statement], properties: {statement: {type: string, description: "signed with the root key, in hex"}}}}}},
      responses: {'202': {$ref: '#/components/responses/partition'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/partitions/merge:
    post: {operationId: partition.merge, tags: [partition], x-right: owner, summary: "let fenced authority N give that
      up and come back", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [node, epoch, rows, signature], properties: {node: {type: string}, epoch: {type: integer, minimum: 0},
      rows: {type: integer, minimum: 0, description: "as many as the report has"}, signature: {type: string,
      description: "of the consent with the root key, in hex"}}}}}},
      responses: {'200': {$ref: '#/components/responses/authority'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/divergence:
    get: {operationId: divergence.list, tags: [divergence], x-right: auditor, summary: "what fenced authorities handed
      over", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/report_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/divergence/own:
    get: {operationId: divergence.own, tags: [divergence], x-right: auditor, summary: "what this authority decided
      apart, when it is fenced", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/divergence_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/divergence/{id}:
    get: {operationId: divergence.show, tags: [divergence], x-right: auditor, summary: "the commands of one report,
      entry by entry", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/divergence_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/splits:
    get: {operationId: split.list, tags: [split], x-right: auditor, summary: "splits, open and ended",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/split_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: split.begin, tags: [split], x-right: owner, summary: "nodes are to leave for a cluster of
      their own; needs the owner's root key", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [id, name, cluster_id, root_pin, seed, nodes, signature], properties: {id: {type: string, description:
      "new, the caller's choice"}, name: {type: string, description: "of the new cluster"}, cluster_id: {type: string,
      description: "of the new cluster"}, root_pin: {type: string, description: "SHA-256 fingerprint of its root's
      key, in hex"}, seed: {type: string, description: "one of the nodes"}, nodes: {type: array, items: {type: string},
      description: "ids in rising order; an element may hold several, separated by commas; at most 256"}, signature: {type: string,
      description: "of the terms with the root key, in hex"}}}}}},
      responses: {'201': {$ref: '#/components/responses/split'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/splits/{id}:
    get: {operationId: split.show, tags: [split], x-right: auditor, summary: "one split and who is in it",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/split'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/splits/{id}/finish:
    post: {operationId: split.finish, tags: [split], x-right: owner, summary: "the nodes leave; needs the owner's root
      key", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [report, signature], properties: {report: {type: array, items: {type: string}, description: "the text
      that `rap split report` writes, in pieces"}, signature: {type: string, description: "of the end with the root
      key, in hex"}}}}}}, responses: {'200': {$ref: '#/components/responses/split'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/splits/{id}/cancel:
    post: {operationId: split.cancel, tags: [split], x-right: owner, summary: "give a split up: its nodes stay; needs
      the owner's root key", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [signature],
      properties: {reason: {type: string, description: "why; kept in the audit"}, signature: {type: string,
      description: "of the end with the root key, in hex"}}}}}},
      responses: {'200': {$ref: '#/components/responses/split'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/split-report:
    get: {operationId: split.report, tags: [split], x-right: owner, summary: "in the new cluster: what it has, signed
      with its root key", parameters: [{name: nodes, in: query, schema: {type: string}, description: "only these, by
      name, separated by commas"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/split_report'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/trust:
    get: {operationId: trust.show, tags: [trust], x-right: auditor, summary: "roots, issuing CAs, what runs out, where
      a rotation stands", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/trust'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: trust.policy, tags: [trust], x-right: platform_admin, summary: "how long node certificates
      live", parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [leaf_lifetime],
      properties: {leaf_lifetime: {type: string, examples: [15m], description: "from now on, 1m to 90d (first 30d)"}}}}}},
      responses: {'200': {$ref: '#/components/responses/cluster'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/trust/rotate:
    post: {operationId: trust.rotate, tags: [trust], x-right: owner, summary: "replace the root certificate; needs the
      owner's root key", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [record], properties: {record: {type: string, description: "the record of roots the owner signed, in
      hex"}, authority_set: {type: string, description: "the authority set signed by the root that becomes active, in
      hex"}, issuers: {type: array, items: {type: string}, description: "CA certificates of all authorities under the
      root that becomes active, DER in hex"}, force: {type: boolean, description: "leave behind nodes that are not
      ready"}}}}}}, responses: {'200': {$ref: '#/components/responses/trust'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/mirror:
    get: {operationId: mirror.status, tags: [mirror], x-right: auditor, summary: "state, lag, last error, speed",
      parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/mirror'}, default: {$ref: '#/components/responses/problem'}}}
    put: {operationId: mirror.enable, tags: [mirror], x-right: platform_admin, summary: "let PostgreSQL follow the
      log, as the system of record", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [dsn], properties: {dsn: {type: string, description: "connection string without secrets"}, mode: {type: string,
      enum: ["async", "required"], description: "async (default) or required"}, max_lag: {type: string,
      examples: [15m], description: "a duration from 1s to 1h"}, allow_insecure: {type: boolean, description: "another
      host without sslmode=verify-full"}, force: {type: boolean, description: "do not try it from every authority
      first"}}}}}}, responses: {'200': {$ref: '#/components/responses/mirror'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: mirror.disable, tags: [mirror], x-right: platform_admin, summary: "PostgreSQL no longer
      follows", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/mirror'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/mirror/verify:
    post: {operationId: mirror.verify, tags: [mirror], x-right: platform_admin, summary: "compare every row with the
      state at one index", parameters: [{$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {preview: {type: boolean,
      description: "raise no alarm; compare a mirror under alarm too"}}}}}},
      responses: {'200': {$ref: '#/components/responses/comparison'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/mirror/rebuild:
    post: {operationId: mirror.rebuild, tags: [mirror], x-right: platform_admin, summary: "write what PostgreSQL has
      anew from the state; ends an alarm", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {reason: {type: string, description: "why; kept in the audit"}}}}}},
      responses: {'200': {$ref: '#/components/responses/mirror'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/mesh:
    get: {operationId: mesh.show, tags: [mesh], x-right: auditor, summary: "whether the cluster's nodes have an
      overlay", parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/mesh'}, default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: mesh.set, tags: [mesh], x-right: platform_admin, summary: "turn the overlay and its test
      traffic on or off, for the whole cluster", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {overlay: {type: boolean, description: "probe links, keep routes and use relays"}, synthetic: {type: boolean,
      description: "answer the test traffic of `rap node ping`"}, cut_off_after: {type: string, examples: [15m],
      description: "how long services go on without the authority"}}}}}},
      responses: {'200': {$ref: '#/components/responses/mesh'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/mesh/links:
    get: {operationId: mesh.links, tags: [mesh], x-right: auditor, summary: "links of the overlay, as the nodes at
      both ends report them", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {name: node, in: query, schema: {type: string}, description: "from or
      to this node"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/link_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/mesh/routes:
    get: {operationId: mesh.routes, tags: [mesh], x-right: auditor, summary: "where nodes send what is for others, as
      they report it", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: node, in: query, schema: {type: string}, description: "from or to this node"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/way_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/route-intents:
    get: {operationId: intent.list, tags: [intent], x-right: organization_admin, summary: "what the owner wants of
      routes", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/intent_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: intent.create, tags: [intent], x-right: cluster_admin, summary: "say which ways certain nodes
      take to certain others", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name, policy], properties: {name: {type: string}, policy: {type: string, enum: ["prefer", "avoid",
      "require", "deny", "direct"], description: "prefer, avoid, require, deny or direct"}, from: {type: string,
      description: "any (default), node:N, role:R, region:R or org:O"}, to: {type: string, description: "any
      (default), node:N, pool:P or resource:R"}, via: {type: string, description: "any (default), direct, node:N or
      region:R"}, qos_class: {type: string, enum: ["interactive", "reliable", "bulk", "droppable"], description: "class
      of the traffic: interactive, reliable, bulk, droppable"}, organization_id: {type: string, description: "of this
      organization; that of a resource in --to by itself"}, service_class: {type: string, enum: ["synthetic",
      "remote_workspace", "vpn_packet"], description: "synthetic, remote_workspace or vpn_packet"}}}}}},
      responses: {'201': {$ref: '#/components/responses/intent'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/route-intents/{id}:
    get: {operationId: intent.show, tags: [intent], x-right: organization_admin, summary: "one intent",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/intent'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: intent.delete, tags: [intent], x-right: cluster_admin, summary: "delete an intent",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/intent'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/route-intents/{id}/enable:
    post: {operationId: intent.enable, tags: [intent], x-right: cluster_admin, summary: "have an intent obeyed again",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/intent'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/route-intents/{id}/disable:
    post: {operationId: intent.disable, tags: [intent], x-right: cluster_admin, summary: "keep an intent, but have
      nobody obey it", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/intent'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/qos:
    get: {operationId: qos.list, tags: [qos], x-right: auditor, summary: "how relays treat each class of traffic",
      parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/qos_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/qos/{id}:
    patch: {operationId: qos.set, tags: [qos], x-right: platform_admin, summary: "change how relays treat a class",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {priority: {type: integer, minimum: 0, description: "0 to 9; smaller first"}, rate: {type: integer,
      minimum: 0, description: "at most so much for each next hop; 0: as much as there is"}, droppable: {type: boolean,
      description: "dropped early when it stands too long"}, floor_permille: {type: integer, minimum: 0, description:
      "permille of what better classes get: so much comes first (0 to 500)"}, limit_kib: {type: integer, minimum: 0,
      description: "waiting at once for each next hop (16 to 16384)"}, life: {type: string, examples: [15m],
      description: "what waited longer is dropped (20ms to 10s)"}}}}}},
      responses: {'200': {$ref: '#/components/responses/qos'}, default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: qos.reset, tags: [qos], x-right: platform_admin, summary: "treat a class as the program does
      by itself", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/qos'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/egress-pools:
    get: {operationId: pool.list, tags: [pool], x-right: organization_admin, summary: "egress pools: nodes of which
      any will do", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/pool_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: pool.create, tags: [pool], x-right: cluster_admin, summary: "make an egress pool",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [name],
      properties: {name: {type: string}, organization_id: {type: string, description: "only nodes that serve this
      organization may use it"}}}}}}, responses: {'201': {$ref: '#/components/responses/pool'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/egress-pools/{id}:
    get: {operationId: pool.show, tags: [pool], x-right: organization_admin, summary: "one pool",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/pool'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: pool.delete, tags: [pool], x-right: cluster_admin, summary: "delete a pool",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/pool'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/egress-pools/{id}/members:
    post: {operationId: pool.add, tags: [pool], x-right: cluster_admin, summary: "put a node into a pool",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [node], properties: {node: {type: string}}}}}},
      responses: {'200': {$ref: '#/components/responses/pool'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/egress-pools/{id}/members/remove:
    post: {operationId: pool.remove, tags: [pool], x-right: cluster_admin, summary: "take a node out of a pool",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [node], properties: {node: {type: string}}}}}},
      responses: {'200': {$ref: '#/components/responses/pool'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/routes:
    get: {operationId: route.list, tags: [route], x-right: auditor, summary: "where this node's overlay leads, and
      over whom", parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/route_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: route.open, tags: [route], x-right: cluster_admin, summary: "a route to a node, a resource, or
      whichever of an egress pool is best", parameters: [{$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [to], properties: {to: {type: string, description: "node:ID, pool:NAME, resource:NAME or
      resource:ORG/NAME"}}}}}}, responses: {'201': {$ref: '#/components/responses/route_id'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/routes/{id}/close:
    post: {operationId: route.close, tags: [route], x-right: cluster_admin, summary: "give a route up",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/route_id'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/routes/{dst}:
    get: {operationId: route.explain, tags: [route], x-right: auditor, summary: "the paths to a node: their costs, the
      one chosen, or why none", parameters: [{$ref: '#/components/parameters/dst'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/route'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/resources:
    get: {operationId: resource.list, tags: [resource], x-right: organization_admin, summary: "services that people
      can be let use", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "words in it; -word: without"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/resource_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: resource.create, tags: [resource], x-right: cluster_admin, summary: "name a service and the
      node, or pool of nodes, that leads to it", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name, protocol], properties: {name: {type: string}, organization_id: {type: string, description: "whose
      it is (default the platform's own)"}, protocol: {type: string, description: "such as ssh, postgres, http, rdp,
      vnc"}, node: {type: string, description: "who leads there: this node, or"}, pool: {type: string, description: "any
      node of this egress pool"}, target_ref: {type: string, description: "what that node dials"}, credential_ref: {type: string,
      description: "file:NAME or exec:NAME: the node signs in with this secret"}, local_allowed: {type: boolean,
      description: "the target may be that node itself"}, legacy_rdp_allowed: {type: boolean, description: "rdp:
      browsers may log in without TLS, which can expose the password"}}}}}},
      responses: {'201': {$ref: '#/components/responses/resource'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/resources/{id}:
    get: {operationId: resource.show, tags: [resource], x-right: organization_admin, summary: "one resource",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/resource'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: resource.set, tags: [resource], x-right: cluster_admin, summary: "change who leads there, or
      where", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {protocol: {type: string, description: "such as ssh, postgres, http, rdp, vnc"}, node: {type: string,
      description: "who leads there: this node, or"}, pool: {type: string, description: "any node of this egress pool"},
      target_ref: {type: string, description: "what that node dials"}, credential_ref: {type: string, description: "file:NAME
      or exec:NAME: the node signs in with this secret; none"}, local_allowed: {type: boolean, description: "the
      target may be that node itself"}, legacy_rdp_allowed: {type: boolean, description: "rdp: browsers may log in
      without TLS, which can expose the password"}}}}}}, responses: {'200': {$ref: '#/components/responses/resource'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: resource.delete, tags: [resource], x-right: cluster_admin, summary: "delete a resource, and
      the grants for it", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/resource'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/resources/{id}/purpose:
    post: {operationId: resource.describe, tags: [resource], x-right: cluster_admin, summary: "say in a line what a
      resource is for: people read it who look for a service", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [purpose],
      properties: {purpose: {type: string}}}}}}, responses: {'200': {$ref: '#/components/responses/resource'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/users:
    get: {operationId: user.list, tags: [user], x-right: organization_admin, summary: "people who may reach services",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "words in it; -word: without"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/user_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: user.create, tags: [user], x-right: organization_admin, summary: "make a user, and a one-time
      code to log in with", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name, code_hash], properties: {name: {type: string}, code_hash: {type: string, description: "of the
      one-time code: SHA-256 of \"rap-login-code\" and its 16 characters, in hex; where only people decide, of its key
      (docs/reference/api.md)"}, ttl: {type: string, examples: [15m], description: "30m, 8h, 30d"}, role: {type: string,
      description: "lets them administer"}, organization_id: {type: string, description: "where the role counts"},
      robot: {type: boolean, description: "the code is a robot's key: it logs in as often as it is shown, each time
      for at most 12h"}}}}}}, responses: {'201': {$ref: '#/components/responses/user'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}:
    get: {operationId: user.show, tags: [user], x-right: organization_admin, summary: "one user",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/user'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/code:
    post: {operationId: user.code, tags: [user], x-right: organization_admin, summary: "another one-time code, for
      another device", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [code_hash],
      properties: {code_hash: {type: string, description: "as for a new user"}, ttl: {type: string, examples: [15m],
      description: "30m, 8h, 30d"}, robot: {type: boolean, description: "as for a new user"}}}}}},
      responses: {'200': {$ref: '#/components/responses/user'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/reset:
    post: {operationId: user.reset, tags: [user], x-right: organization_admin, summary: "somebody lost what they log
      in with: every factor, device, code and linked account goes, and there is one new code",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [code_hash], properties: {code_hash: {type: string, description: "as for a new user"}, ttl: {type: string,
      examples: [15m], description: "30m, 8h, 30d"}}}}}}, responses: {'200': {$ref: '#/components/responses/user'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/roles:
    post: {operationId: user.role_add, tags: [user], x-right: organization_admin, summary: "let a user administer",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [role], properties: {role: {type: string, description: "owner, platform_admin, cluster_admin,
      recovery_admin, auditor, recording_viewer; organization_admin or organization_user with an organization"},
      organization_id: {type: string, description: "where the role counts"}}}}}},
      responses: {'200': {$ref: '#/components/responses/user'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/roles/remove:
    post: {operationId: user.role_remove, tags: [user], x-right: organization_admin, summary: "take a role away from a
      user", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [role], properties: {role: {type: string, description: "as it was given"}, organization_id: {type: string,
      description: "where it counted"}}}}}}, responses: {'200': {$ref: '#/components/responses/user'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/disable:
    post: {operationId: user.disable, tags: [user], x-right: organization_admin, summary: "end what a user has open,
      and let them open nothing", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "why; kept in the audit"}}}}}}, responses: {'200': {$ref: '#/components/responses/user'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/enable:
    post: {operationId: user.enable, tags: [user], x-right: organization_admin, summary: "let a disabled user go on",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {reason: {type: string, description: "why; kept in the audit"}}}}}},
      responses: {'200': {$ref: '#/components/responses/user'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/remove:
    post: {operationId: user.remove, tags: [user], x-right: organization_admin, summary: "remove a user with devices
      and grants", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "why; kept in the audit"}}}}}}, responses: {'200': {$ref: '#/components/responses/user'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/users/{id}/unlink:
    post: {operationId: user.unlink, tags: [user], x-right: cluster_admin, summary: "remove the identity provider
      accounts that are linked to a user", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {provider: {type: string,
      description: "only the accounts at this provider"}}}}}},
      responses: {'200': {$ref: '#/components/responses/user'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/users/readmit:
    post: {operationId: user.readmit, tags: [user], x-right: cluster_admin, summary: "somebody who was removed may
      sign in by their company's provider again, as a new user",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [login],
      properties: {login: {type: string, description: "as they were called"}}}}}},
      responses: {'200': {$ref: '#/components/responses/user'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/teams:
    get: {operationId: team.list, tags: [team], x-right: auditor, summary: "people who are granted things together",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/team_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: team.create, tags: [team], x-right: cluster_admin, summary: "make a team",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [name],
      properties: {name: {type: string}, idp: {type: string, description: "who is in it says this provider of a
      company's sign-in"}, group: {type: string, description: "with --from: of that group there (default: everybody)"}}}}}},
      responses: {'201': {$ref: '#/components/responses/team'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/teams/{id}:
    get: {operationId: team.show, tags: [team], x-right: auditor, summary: "one team, and who is in it",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/team'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: team.delete, tags: [team], x-right: cluster_admin, summary: "delete a team, and its grants",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/team'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/teams/{id}/members:
    post: {operationId: team.add, tags: [team], x-right: cluster_admin, summary: "put somebody into a team",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [user], properties: {user: {type: string}}}}}},
      responses: {'200': {$ref: '#/components/responses/team'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/teams/{id}/members/remove:
    post: {operationId: team.remove, tags: [team], x-right: cluster_admin, summary: "take somebody out of a team; what
      they have open by its grants alone ends", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [user],
      properties: {user: {type: string}}}}}}, responses: {'200': {$ref: '#/components/responses/team'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/idps:
    get: {operationId: idp.list, tags: [idp], x-right: auditor, summary: "providers by which people of a company sign
      in", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/idp_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: idp.create, tags: [idp], x-right: platform_admin, summary: "let people of a company sign in by
      its provider (OpenID Connect)", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name, issuer, client_id], properties: {name: {type: string}, issuer: {type: string, description: "the
      provider, as it writes itself"}, client_id: {type: string, description: "what the provider calls this cluster"},
      ca: {type: string, description: "of the provider's certificate, where hosts trust another one (in the API its
      PEM as Base64)"}, local_allowed: {type: boolean, description: "it may run on an authority itself"}}}}}},
      responses: {'201': {$ref: '#/components/responses/idp'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/idps/{id}:
    get: {operationId: idp.show, tags: [idp], x-right: auditor, summary: "one provider",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/idp'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: idp.set, tags: [idp], x-right: platform_admin, summary: "change the client id or CA of an
      identity provider; its users and teams stay", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {client_id: {type: string,
      description: "the new client id"}, ca: {type: string, description: "the CA of the provider's certificate (in the
      API its PEM as Base64); none: the CAs of the host"}, local_allowed: {type: boolean, description: "whether the
      provider may run on an authority"}}}}}}, responses: {'200': {$ref: '#/components/responses/idp'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: idp.delete, tags: [idp], x-right: platform_admin, summary: "a provider vouches for nobody
      any more; who signed in by it is signed out", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/idp'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/idps/{id}/keys:
    get: {operationId: idp.keys, tags: [idp], x-right: auditor, summary: "keys a provider signs with, and which
      authorities saw them", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/idp_key_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: idp.keys_confirm, tags: [idp], x-right: platform_admin, summary: "keys of a provider count by
      your word, where most authorities cannot reach it", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [sign_in_url, keys],
      properties: {sign_in_url: {type: string, description: "where people sign in"}, keys: {type: array,
      items: {type: string}, description: "KID, a blank and the key as DER, in hex, of each"}}}}}},
      responses: {'200': {$ref: '#/components/responses/idp'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/person:
    get: {operationId: person.show, tags: [person], x-right: self, summary: "who asks, their roles, and the methods
      they may have", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/person'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/person/terminal:
    get: {operationId: person.terminal, tags: [person], x-right: self, summary: "a shell on a resource, for the page
      of the authority that answers (HTTPS only)", parameters: [{$ref: '#/components/parameters/timeout'}],
      responses: {'101': {description: a WebSocket}, default: {$ref: '#/components/responses/problem'}}}
  /v1/login/chain:
    get: {operationId: login.chain, tags: [login], x-right: self, summary: "the certificates of the authority that
      answers over HTTPS, for any device", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/login'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/login/root:
    post: {operationId: login.root, tags: [login], x-right: self, summary: "the root of the cluster that made a
      one-time code, with a proof (HTTPS only)", parameters: [{$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [code_id], properties: {code_id: {type: string, description: "HMAC-SHA-256 of \"rap-code-id\" by the
      code's hash, in hex"}}}}}}, responses: {'200': {$ref: '#/components/responses/login'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/login:
    post: {operationId: login.device, tags: [login], x-right: self, summary: "bind the device that signs to the person
      of a one-time code (HTTPS only)", parameters: [{$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [code_hash, signature], properties: {code_hash: {type: string, description: "as for a new user"},
      signature: {type: string, description: "by the device's key, in hex"}, name: {type: string, description: "what
      the device is called"}, code_key: {type: string, description: "where only people decide: of the code, in hex"},
      code_signature: {type: string, description: "by that key, in hex"}, for: {type: string, examples: [15m],
      description: "30d: the device is theirs for so long (default: without end)"}}}}}},
      responses: {'200': {$ref: '#/components/responses/device'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/login/factor:
    post: {operationId: login.factor, tags: [login], x-right: self, summary: "sign in on the device that signs: with a
      passkey, a recovery code, or a password and a code of the authenticator app, in the headers Rap-Touch and
      Rap-Totp (HTTPS only)", parameters: [{$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {name: {type: string,
      description: "what the device is called"}, login: {type: string, description: "who; a passkey says it by itself"},
      for: {type: string, examples: [15m], description: "12h, 30d: the device is theirs for so long (default 12h)"}}}}}},
      responses: {'200': {$ref: '#/components/responses/device'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/login/providers:
    get: {operationId: login.providers, tags: [login], x-right: self, summary: "providers by which people of a company
      sign in, for any device", parameters: [{$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/providers'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/login/provider:
    post: {operationId: login.provider, tags: [login], x-right: self, summary: "sign in on the device that signs, by a
      provider that was asked for it: its answer names the device's key (HTTPS only)",
      parameters: [{$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [idp, code, verifier,
      redirect], properties: {idp: {type: string, description: "the provider's name"}, code: {type: string,
      description: "that it gave"}, verifier: {type: string, description: "of the code: RFC 7636"}, redirect: {type: string,
      description: "the address that it sent the code to"}, name: {type: string, description: "what the device is
      called"}}}}}}, responses: {'200': {$ref: '#/components/responses/device'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/login/token:
    post: {operationId: login.token, tags: [login], x-right: self, summary: "what a provider says for a code, for
      Rap-Touch: \"provider.\" before it confirms a request whose hash is the nonce (HTTPS only)",
      parameters: [{$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [idp, code, verifier,
      redirect], properties: {idp: {type: string, description: "the provider's name"}, code: {type: string,
      description: "that it gave"}, verifier: {type: string, description: "of the code: RFC 7636"}, redirect: {type: string,
      description: "the address that it sent the code to"}}}}}},
      responses: {'200': {$ref: '#/components/responses/id_token'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/login/renew:
    post: {operationId: login.renew, tags: [login], x-right: self, summary: "a device that a provider signed in is its
      person's for longer, if the provider still knows them (HTTPS only)",
      parameters: [{$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [refresh],
      properties: {refresh: {type: string, description: "the answer to the sign-in had it; this one may have another"}}}}}},
      responses: {'200': {$ref: '#/components/responses/device'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/devices:
    get: {operationId: device.list, tags: [device], x-right: organization_admin, summary: "keys that people have
      logged in with", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/device_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/devices/{id}:
    get: {operationId: device.show, tags: [device], x-right: organization_admin, summary: "one device",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/device'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/devices/{id}/revoke:
    post: {operationId: device.revoke, tags: [device], x-right: organization_admin, summary: "a lost device: its key
      opens nothing any more", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "why; kept in the audit"}}}}}}, responses: {'200': {$ref: '#/components/responses/device'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/devices/{id}/accredit:
    post: {operationId: device.accredit, tags: [device], x-right: organization_admin, summary: "a device that is known
      well: what it asks for needs no passkey or password any more", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/device'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/computers:
    post: {operationId: computer.admit, tags: [computer], x-right: self, summary: "let the computer of the device that
      signs join, as a node that reaches services and serves nobody",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [secret_hash],
      properties: {secret_hash: {type: string, description: "SHA-256 of the secret of the token that it joins with, in
      hex"}, node_id: {type: string, description: "of the computer's node when it has one of the same person's: that
      one stays"}}}}}}, responses: {'201': {$ref: '#/components/responses/computer'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/factors:
    get: {operationId: factor.list, tags: [factor], x-right: self, summary: "your passkeys, password and recovery
      codes", parameters: [{$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/factor_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: factor.add, tags: [factor], x-right: self, summary: "a passkey or password of yours: it
      confirms what you ask for, and signs you in on new devices",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [kind, public_key],
      properties: {kind: {type: string, description: "passkey, or password, which takes the place of the one before"},
      name: {type: string, description: "what you call it"}, public_key: {type: string, description: "in hex: of a
      passkey as DER, of a password 32 bytes"}, credential_id: {type: string, description: "of a passkey, in hex"},
      site: {type: string, description: "of a passkey: whose page made it"}, sealed: {type: string, description: "with
      a password: the secret of the authenticator app, sealed by it, in hex"}}}}}},
      responses: {'201': {$ref: '#/components/responses/factor'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/factors/codes:
    post: {operationId: factor.codes, tags: [factor], x-right: self, summary: "new recovery codes of yours, in place
      of all there were", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [public_keys], properties: {public_keys: {type: array, items: {type: string}, description: "ten, in
      hex"}}}}}}, responses: {'200': {$ref: '#/components/responses/codes'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/factors/{id}/remove:
    post: {operationId: factor.remove, tags: [factor], x-right: self, summary: "a passkey, password or recovery code
      of yours that counts no more", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/factor'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/grants:
    get: {operationId: grant.list, tags: [grant], x-right: organization_admin, summary: "who may use what",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "words in it; -word: without"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/grant_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: grant.create, tags: [grant], x-right: organization_admin, summary: "let somebody use a
      resource", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [resource], properties: {user: {type: string, description: "who: this user, or"}, team: {type: string,
      description: "the people of this team, or"}, node: {type: string, description: "this host, or"}, group: {type: string,
      description: "the hosts of this group, or"}, network: {type: string, description: "the hosts of this network, by
      the nodes that lead there"}, resource: {type: string, description: "what; 'web-*': all that are called so, also
      later"}, login: {type: string, description: "as whom the host lets them in by SSH: dev,root; none (default: as
      who they are)"}, for: {type: string, examples: [15m], description: "the grant ends after this (default never)"},
      max_session: {type: string, examples: [15m], description: "a session lasts at most so long (default: no limit)"},
      clipboard: {type: string, description: "of desktops in browsers: in, out, none (default both)"}, hours: {type: string,
      description: "such as \"mon-fri 08:00-18:00 +01:00\" (default always)"}, approval: {type: boolean, description:
      "a second person approves each time: `rap lease approve`"}, record: {type: string, enum: ["off", "try", "must"],
      description: "record terminals and desktops in browsers; must: nothing else opens it (default off)"}}}}}},
      responses: {'201': {$ref: '#/components/responses/grant'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/grants/{id}:
    get: {operationId: grant.show, tags: [grant], x-right: organization_admin, summary: "one grant",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/grant'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: grant.delete, tags: [grant], x-right: organization_admin, summary: "take a grant back;
      sessions by it end", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/grant'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/resources/{id}/who:
    get: {operationId: grant.who, tags: [grant], x-right: organization_admin, summary: "who may use a resource, and by
      which grant", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/who_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/leases:
    get: {operationId: lease.list, tags: [lease], x-right: organization_admin, summary: "who may use what from where
      right now, and what waits for approval", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {name: q, in: query, schema: {type: string}, description: "words in
      it; -word: without"}, {name: status, in: query, schema: {type: string}, description: "only those that wait for a
      second person"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/lease_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/leases/{id}:
    get: {operationId: lease.show, tags: [lease], x-right: organization_admin, summary: "one lease",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/lease'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/leases/{id}/approve:
    post: {operationId: lease.approve, tags: [lease], x-right: organization_admin, summary: "let somebody use what
      asks for a second person", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "why; kept in the audit"}}}}}}, responses: {'200': {$ref: '#/components/responses/lease'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/leases/{id}/revoke:
    post: {operationId: lease.revoke, tags: [lease], x-right: organization_admin, summary: "end what is open by a
      lease", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {reason: {type: string, description: "why; kept in the audit"}}}}}},
      responses: {'200': {$ref: '#/components/responses/lease'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/sessions:
    get: {operationId: session.list, tags: [session], x-right: organization_admin, summary: "what people have open",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {name: q, in: query, schema: {type: string}, description: "words in it; -word: without"},
      {name: status, in: query, schema: {type: string}, description: "only those that have not ended"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/session_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/sessions/{id}:
    get: {operationId: session.show, tags: [session], x-right: organization_admin, summary: "one session",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/session'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/sessions/{id}/end:
    post: {operationId: session.end, tags: [session], x-right: organization_admin, summary: "end a session, and the
      lease it is open by", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string,
      description: "why; kept in the audit"}}}}}}, responses: {'200': {$ref: '#/components/responses/session'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/sessions/{id}/watch:
    post: {operationId: session.watch, tags: [session], x-right: recording_viewer, summary: "watch what somebody saw
      in a terminal that was recorded", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/session'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/sessions/{id}/recording:
    get: {operationId: session.recording, tags: [session], x-right: recording_viewer, summary: "the recording of a
      terminal, for who has said within the hour that they watch it",
      parameters: [{$ref: '#/components/parameters/id'}, {name: from, in: query, schema: {type: integer, minimum: 0},
      description: "the answer before said so"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/recording'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads:
    get: {operationId: workload.list, tags: [workload], x-right: auditor, summary: "programs that nodes run, and how
      they are", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workload_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: workload.apply, tags: [workload], x-right: platform_admin, summary: "run a program on nodes,
      or change it", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name, manifest, nodes], properties: {name: {type: string, description: "one of this name is changed"},
      manifest: {type: string, description: "JSON: {\"run\": [\"/usr/bin/program\", \"argument\"]}; WORKLOADS has the
      rest"}, nodes: {type: array, items: {type: string}, description: "where: names of nodes, \"role:R\", \"group:G\"
      or \"all\""}, rollout: {type: boolean, description: "change it on a few nodes at a time, and go back where it
      does not run (`rap rollout show NAME`)"}, canary: {type: array, items: {type: string}, description: "with
      rollout: first here (default: any one node)"}, ring: {type: array, items: {type: string}, description: "then
      here: a node, group:G or role:R; the rest comes last"}, at_most: {type: integer, minimum: 0, description: "nodes
      at once (default 5)"}, window: {type: string, examples: [15m], description: "a node where it is not ready by
      then goes back (default 5m)"}, watch: {type: string, examples: [15m], description: "how long canaries, and all
      in the end, are watched before it goes on (default 2m)"}}}}}},
      responses: {'200': {$ref: '#/components/responses/workload'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads/{id}:
    get: {operationId: workload.show, tags: [workload], x-right: auditor, summary: "one workload: how it is on each
      node, and why", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/workload'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: workload.delete, tags: [workload], x-right: cluster_admin, summary: "end a workload and
      forget it, with what it wrote", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/workload'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads/{id}/approve:
    post: {operationId: workload.approve, tags: [workload], x-right: platform_admin, summary: "approve a workload that
      runs as root or with container privileges", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [digest],
      properties: {digest: {type: string, description: "of what you have looked at: `rap workload show W` has it"}}}}}},
      responses: {'200': {$ref: '#/components/responses/workload'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads/{id}/start:
    post: {operationId: workload.start, tags: [workload], x-right: cluster_admin, summary: "have a workload run again
      that was stopped", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/workload'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads/{id}/stop:
    post: {operationId: workload.stop, tags: [workload], x-right: cluster_admin, summary: "end a workload on all its
      nodes, until it is started", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/workload'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads/{id}/restart:
    post: {operationId: workload.restart, tags: [workload], x-right: cluster_admin, summary: "end a workload and have
      it begin anew, on all its nodes", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/workload'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workloads/{id}/logs:
    get: {operationId: workload.logs, tags: [workload], x-right: cluster_admin, summary: "what a workload has written
      on one node", parameters: [{$ref: '#/components/parameters/id'}, {name: node, in: query, schema: {type: string},
      description: "on this node; needed when several run it"}, {name: lines, in: query, schema: {type: integer,
      minimum: 0}, description: "without a cursor: the last so many (first 100)"},
      {$ref: '#/components/parameters/cursor'}, {name: wait, in: query, schema: {type: string, examples: [15m]},
      description: "for something new, at most 2s"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/workload_log'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/remote-workspace/adapter-sessions:
    get: {operationId: workspace.show, tags: [workspace], x-right: auditor, summary: "desktops behind this node that
      browsers show", parameters: [{name: include_terminal, in: query, schema: {type: string, enum: ["true", "false"]},
      description: "with those that are over"}, {$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workspace'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/remote-workspace/adapter-sessions/{id}/control:
    post: {operationId: workspace.control, tags: [workspace], x-right: cluster_admin, summary: "end the session of a
      desktop", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [action], properties: {action: {type: string, enum: ["close", "expire", "reset"], description: "after
      reset the next picture begins it anew"}, reason: {type: string, description: "why"}}}}}},
      responses: {'200': {$ref: '#/components/responses/workspace_control'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/remote-workspace/adapter-sessions/{id}/mailbox:
    get: {operationId: workspace.mailbox, tags: [workspace], x-right: cluster_admin, summary: "what became of the last
      batches of a desktop", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/limit'}, {name: drain, in: query, schema: {type: string, enum: ["true", "false"]},
      description: "take them out"}, {name: consumer_id, in: query, schema: {type: string}, description: "who reads:
      its cursor goes on"}, {name: ack_sequence, in: query, schema: {type: integer, minimum: 0}, description: "it has
      dealt with those up to there"}, {name: reset_consumer, in: query, schema: {type: string, enum: ["true", "false"]},
      description: "its cursor begins anew"}, {name: after_sequence, in: query, schema: {type: integer, minimum: 0},
      description: "only newer ones"}, {name: resume_from, in: query, schema: {type: string, enum: ["ack",
      "checkpoint"]}, description: "after its cursor"}, {name: wait, in: query, schema: {type: string, examples: [15m]},
      description: "for something new, at most 10s"}, {name: wait_ms, in: query, schema: {type: integer, minimum: 0},
      description: "the same, in milliseconds"}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workspace_mailbox'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/remote-workspace/adapter-sessions/{id}/mailbox/consumers:
    get: {operationId: workspace.consumers, tags: [workspace], x-right: auditor, summary: "who reads the mailbox of a
      desktop", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workspace_consumers'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/remote-workspace/adapter-sessions/{id}/mailbox/preflight:
    get: {operationId: workspace.preflight, tags: [workspace], x-right: auditor, summary: "what a reader of the
      mailbox would get next, and what to do when it came too late", parameters: [{$ref: '#/components/parameters/id'},
      {name: consumer_id, in: query, schema: {type: string}, description: "who reads"},
      {name: resume_from, in: query, schema: {type: string, enum: ["ack", "checkpoint"]}, description: "after its
      cursor"}, {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workspace_preflight'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/remote-workspace/frame-batches:
    post: {operationId: workspace.probe, tags: [workspace], x-right: cluster_admin, summary: "try the way of a
      desktop's batches, under a lease of this node, with nothing in them",
      parameters: [{$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [lease_id, channel],
      properties: {lease_id: {type: string}, channel: {type: string, description: "display, input, control, cursor,
      clipboard, audio, file"}, direction: {type: string, enum: ["to_page", "to_worker"], description: "(first: the
      channel's own)"}, frames: {type: integer, minimum: 0, description: "in the batch (first 0: the way alone is
      looked at)"}, sequence: {type: integer, minimum: 0, description: "of the batch"}, service_class: {type: string,
      description: "(first remote_workspace)"}, channel_class: {type: string, description: "(first: the channel)"},
      payload_encoding: {type: string, description: "(first none, and there is no other)"}, probe_only: {type: boolean,
      description: "(first on, and nothing else is taken)"}}}}}},
      responses: {'200': {$ref: '#/components/responses/workspace_receipt'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/remote-workspace/certificates/{id}:
    delete: {operationId: workspace.forget, tags: [workspace], x-right: cluster_admin, summary: "take the certificate
      that a desktop's server shows next, in the place of the one it had",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workspace_forgotten'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workspace-gates:
    get: {operationId: workspace.gates, tags: [workspace], x-right: auditor, summary: "what was decided about desktops
      in browsers, a node and kind after the other", parameters: [{$ref: '#/components/parameters/limit'},
      {$ref: '#/components/parameters/cursor'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workspace_gate_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: workspace.gate, tags: [workspace], x-right: cluster_admin, summary: "pass the next gate before
      desktops of a node open in browsers, or stop there",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [node, kind, gate],
      properties: {node: {type: string}, kind: {type: string, enum: ["vnc", "rdp"]}, gate: {type: string, description:
      "operator_confirmation, binary, permission, supervisor, health_probe, payload, enablement"}, evidence: {type: string,
      description: "why; kept for good"}, stop: {type: boolean, description: "it does not pass: a new chain may begin"},
      enable: {type: boolean, description: "with enablement: desktops open from here on"}}}}}},
      responses: {'201': {$ref: '#/components/responses/workspace_gate'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workspace-checks/{id}:
    get: {operationId: workspace.check, tags: [workspace], x-right: cluster_admin, summary: "try a node's worker with
      a built-in picture", parameters: [{$ref: '#/components/parameters/id'}, {name: kind, in: query, schema: {type: string,
      enum: ["vnc", "rdp"]}, description: "(first vnc)"}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/workspace_check'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/workspace-reports/{id}:
    get: {operationId: workspace.report, tags: [workspace], x-right: auditor, summary: "what keeps desktops of a node
      from browsers, and what is open there", parameters: [{$ref: '#/components/parameters/id'},
      {name: kind, in: query, schema: {type: string, enum: ["vnc", "rdp"]}, description: "(first vnc)"},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/workspace_report'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/vpn-connections:
    get: {operationId: vpn.list, tags: [vpn], x-right: auditor, summary: "networks behind nodes, and which node leads
      there", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/vpn_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: vpn.create, tags: [vpn], x-right: cluster_admin, summary: "let people reach a whole network
      behind nodes", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [name, network, nodes], properties: {name: {type: string}, network: {type: string, description: "such
      as 10.20.0.0/16; internet: all public addresses"}, nodes: {type: array, items: {type: string}, description: "who
      may lead there; the first one begins"}, address: {type: string, description: "of that network, free: it goes
      where the network is led, and connections go on"}, real_network: {type: string, description: "what its hosts
      have, if that is not `network`: of the same size, and mapped one to one"}, nat: {type: string, enum: ["on",
      "off"], description: "off: its hosts see each person's own address, and its router needs a route to
      198.18.0.0/15 by `address`"}, peer: {type: string, description: "it is behind this peer of WireGuard: a
      configuration without secret keys"}, credential_ref: {type: string, description: "file:NAME or exec:NAME: its
      private key, on the nodes"}}}}}}, responses: {'201': {$ref: '#/components/responses/vpn'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/vpn-connections/{id}:
    get: {operationId: vpn.show, tags: [vpn], x-right: auditor, summary: "one network, and how it is",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/vpn'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: vpn.delete, tags: [vpn], x-right: cluster_admin, summary: "end a network for everybody, with
      its resource and grants", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/vpn'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/vpn-connections/{id}/move:
    post: {operationId: vpn.move, tags: [vpn], x-right: cluster_admin, summary: "have another of its nodes lead to a
      network", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [node], properties: {node: {type: string}}}}}},
      responses: {'200': {$ref: '#/components/responses/vpn'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/vpn-connections/{id}/fence:
    post: {operationId: vpn.fence, tags: [vpn], x-right: recovery_admin, summary: "take a node out of a network; if it
      leads there, the next one does", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: false,
      content: {application/json: {schema: {type: object, additionalProperties: false, properties: {node: {type: string,
      description: "without it, the one that leads there now"}}}}}},
      responses: {'200': {$ref: '#/components/responses/vpn'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/vpn-connections/{id}/disable:
    post: {operationId: vpn.disable, tags: [vpn], x-right: cluster_admin, summary: "keep a network with its grants,
      but have no node lead there", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/vpn'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/vpn-connections/{id}/enable:
    post: {operationId: vpn.enable, tags: [vpn], x-right: cluster_admin, summary: "have a node lead to a network again",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/vpn'}, default: {$ref: '#/components/responses/problem'}}}
  /v1/vpn-connections/{id}/routes:
    post: {operationId: vpn.route, tags: [vpn], x-right: cluster_admin, summary: "say what becomes of packets for a
      part of a network", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [cidr, action],
      properties: {cidr: {type: string, description: "such as 10.20.7.0/24, or one address"}, action: {type: string,
      enum: ["reach", "around", "refuse"], description: "reach: by the tunnel; around: the usual way of each host;
      refuse: not at all"}, priority: {type: integer, minimum: 0, description: "1 to 65535; the lowest decides, then
      the longest prefix (default 100)"}, qos_class: {type: string, enum: ["interactive", "reliable", "bulk",
      "droppable"], description: "in the queues of relays, of what comes from there (default bulk)"}}}}}},
      responses: {'200': {$ref: '#/components/responses/vpn_route'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/vpn-connections/{id}/routes/remove:
    post: {operationId: vpn.unroute, tags: [vpn], x-right: cluster_admin, summary: "remove the policy for a part of a
      network", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [cidr], properties: {cidr: {type: string, description: "as `rap vpn show` lists it"}}}}}},
      responses: {'200': {$ref: '#/components/responses/vpn_route'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/releases:
    get: {operationId: release.list, tags: [release], x-right: auditor, summary: "versions that nodes may be brought
      to", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/release_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: release.add, tags: [release], x-right: platform_admin, summary: "have the cluster know a
      signed release", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [release], properties: {release: {type: string, description: "signed_release, in hex"}}}}}},
      responses: {'201': {$ref: '#/components/responses/release'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/releases/files:
    post: {operationId: release.put, tags: [release], x-right: platform_admin, summary: "a piece of a file of a
      release, for this node to keep", parameters: [{$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [sha256], properties: {sha256: {type: string, description: "of the whole file, in hex"}, size: {type: integer,
      minimum: 0, description: "of the whole file"}, offset: {type: integer, minimum: 0, description: "of this piece;
      without one, how much is here already is all that is asked"}, bytes: {type: array, items: {type: string},
      description: "in hex, in texts of at most 4095"}}}}}},
      responses: {'200': {$ref: '#/components/responses/release_piece'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/release-keys:
    get: {operationId: release.keys, tags: [release], x-right: auditor, summary: "who may sign releases",
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/release_keys_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: release.trust, tags: [release], x-right: cluster_admin, summary: "who may sign releases, with
      the owner's signature", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false,
      required: [keys], properties: {keys: {type: string, description: "signed_release_keys, in hex"}}}}}},
      responses: {'200': {$ref: '#/components/responses/release_keys'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/releases/{id}:
    get: {operationId: release.show, tags: [release], x-right: auditor, summary: "one release",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/release'},
      default: {$ref: '#/components/responses/problem'}}}
    patch: {operationId: release.channel, tags: [release], x-right: platform_admin, summary: "say what a release is
      for; rollouts say so by themselves", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [channel],
      properties: {channel: {type: string, enum: ["stable", "current", "candidate", "none"]}}}}}},
      responses: {'200': {$ref: '#/components/responses/release'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/releases/{id}/block:
    post: {operationId: release.block, tags: [release], x-right: cluster_admin, summary: "bring a release to nobody
      any more", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {reason: {type: string, description: "why; kept in the audit"}}}}}},
      responses: {'200': {$ref: '#/components/responses/release'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/rollouts:
    get: {operationId: rollout.list, tags: [rollout], x-right: auditor, summary: "releases on their way to the nodes,
      the newest last", parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/rollout_page'},
      default: {$ref: '#/components/responses/problem'}}}
    post: {operationId: rollout.start, tags: [rollout], x-right: platform_admin, summary: "bring nodes to a release",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [release],
      properties: {release: {type: string}, canary: {type: array, items: {type: string}, description: "first, one by
      one (default: any one node)"}, ring: {type: array, items: {type: string}, description: "then these: a node,
      group:G or role:R; the rest comes last"}, at_most: {type: integer, minimum: 0, description: "nodes at once
      (default 5)"}, failures: {type: integer, minimum: 0, description: "nodes that may fail before it halts (default
      0)"}, window: {type: string, examples: [15m], description: "a node that is not well by then goes back (default
      40s)"}, watch: {type: string, examples: [15m], description: "how long canaries, and all in the end, are watched
      before it goes on (default 2m)"}}}}}}, responses: {'201': {$ref: '#/components/responses/rollout'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/rollouts/{id}:
    get: {operationId: rollout.show, tags: [rollout], x-right: auditor, summary: "a rollout, node by node; \"latest\"
      is the last one of a release, and a workload's name that of its manifest",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/stale'},
      {$ref: '#/components/parameters/timeout'}], responses: {'200': {$ref: '#/components/responses/rollout'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/rollouts/pause:
    post: {operationId: rollout.pause, tags: [rollout], x-right: cluster_admin, summary: "tell no further node, until
      it is resumed", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {reason: {type: string, description: "why; kept in the audit"}, workload: {type: string,
      description: "the one of this workload's manifest"}}}}}},
      responses: {'200': {$ref: '#/components/responses/rollout'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/rollouts/resume:
    post: {operationId: rollout.resume, tags: [rollout], x-right: cluster_admin, summary: "go on, also after failures,
      which are forgiven", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {reason: {type: string, description: "why; kept in the audit"}, workload: {type: string,
      description: "the one of this workload's manifest"}}}}}},
      responses: {'200': {$ref: '#/components/responses/rollout'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/rollouts/back:
    post: {operationId: rollout.back, tags: [rollout], x-right: platform_admin, summary: "bring all nodes back to what
      there was before the last rollout", parameters: [{$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false,
      properties: {at_most: {type: integer, minimum: 0, description: "nodes at once (default 5)"}, workload: {type: string,
      description: "the one of this workload's manifest"}}}}}},
      responses: {'201': {$ref: '#/components/responses/rollout'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/rollouts/pins/{id}:
    post: {operationId: rollout.pin, tags: [rollout], x-right: cluster_admin, summary: "leave a node at what it runs",
      parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/rollout_pin'},
      default: {$ref: '#/components/responses/problem'}}}
    delete: {operationId: rollout.unpin, tags: [rollout], x-right: cluster_admin, summary: "let a node follow rollouts
      again", parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/idempotency_key'},
      {$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/rollout_pin'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/configs/{id}/leak:
    get: {operationId: config.leak, tags: [config], x-right: auditor, summary: "what whoever takes a node's disk
      learns of the cluster", parameters: [{$ref: '#/components/parameters/id'},
      {$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/cursor'},
      {$ref: '#/components/parameters/stale'}, {$ref: '#/components/parameters/timeout'}],
      responses: {'200': {$ref: '#/components/responses/leak_page'},
      default: {$ref: '#/components/responses/problem'}}}
  /v1/configs:
    patch: {operationId: config.copies, tags: [config], x-right: cluster_admin, summary: "how many nodes keep each
      node's configuration, for the time without an authority",
      parameters: [{$ref: '#/components/parameters/idempotency_key'}, {$ref: '#/components/parameters/dry_run'},
      {$ref: '#/components/parameters/timeout'}], requestBody: {required: true,
      content: {application/json: {schema: {type: object, additionalProperties: false, required: [copies],
      properties: {copies: {type: integer, minimum: 0, description: "0 to 5 (first 2)"}}}}}},
      responses: {'200': {$ref: '#/components/responses/config_copies'},
      default: {$ref: '#/components/responses/problem'}}}
