about: The attachment processor, which OpenSearch has as a plugin.
indices: [ingest-files]

scenarios:
  - name: the text of a file is indexed, up to a limit that the document may set
    steps:
      - do: PUT /_ingest/pipeline/ingest-files
        body: {processors: [{attachment: {field: data, indexed_chars: 100, indexed_chars_field: chars, remove_binary: true, properties: [content, content_type, content_length]}}]}
        status: 200
      - {do: 'PUT /ingest-files/_doc/1?pipeline=ingest-files&refresh=true', body: {data: VGhlIGZlcnJ5IGlzIGxhdGU=}, status: 201}
      - do: GET /ingest-files/_search?q=attachment.content:ferry
        status: 200
        match: {hits.hits.0._source: {attachment: {content: The ferry is late, content_type: 'text/plain; charset=ISO-8859-1', content_length: 18}}}
      - do: POST /_ingest/pipeline/ingest-files/_simulate
        body: {docs: [{_source: {data: VGhlIGZlcnJ5IGlzIGxhdGU, chars: 9}}, {_source: {data: R3L832UgYXVzIEv2bG4=}}, {_source: {data: ''}}, {_source: {data: '%'}}, {_source: {data: null}}]}
        status: 200
        match:
          docs.0.doc._source.attachment.content: The ferry
          docs.1.doc._source.attachment.content: Grüße aus Köln
          docs.2.doc._source.attachment: {content_length: 0}
          docs.3.error.reason: field [data] is not base64
          docs.4.error.reason: field [data] is null, cannot parse.
      - {do: DELETE /_ingest/pipeline/ingest-files, status: 200}

  - name: mail and XML give their text, and a file without text is indexed with the reason
    steps:
      - {do: PUT /_ingest/pipeline/ingest-files, body: {processors: [{attachment: {field: data, remove_binary: true}}]}, status: 200}
      - do: POST /_ingest/pipeline/ingest-files/_simulate
        body:
          docs:
            - {_source: {data: 'RnJvbTogQW5uIDxhbm5AZXhhbXBsZS5vcmc+DQpTdWJqZWN0OiBGZXJyeQ0KQ29udGVudC1UeXBlOiB0ZXh0L3BsYWluOyBjaGFyc2V0PXV0Zi04DQpDb250ZW50LVRyYW5zZmVyLUVuY29kaW5nOiBiYXNlNjQNCg0KVkhKdmJYUER1Q0JwY3lCc1lYUmwNCg=='}}
            - {_source: {data: 'PGJvb2s+PHRpdGxlPlRpZGVzPC90aXRsZT48Ynk+QW5uICZhbXA7IEJvPC9ieT48L2Jvb2s+'}}
        status: 200
        match:
          docs.0.doc._source.attachment.content: "Ferry\nAnn <ann@example.org>\nTromsø is late"
          docs.0.doc._source.attachment.content_type: message/rfc822
          docs.1.doc._source.attachment.content: Tides Ann & Bo
        absent: [docs.0.doc._source.attachment.tandem]
      - {do: 'PUT /ingest-files/_doc/1?pipeline=ingest-files&refresh=true', body: {data: 'R0lGODlhAQABAAAAACwAAAAAAQABAAACAUwAOw=='}, status: 201}
      - {do: 'GET /ingest-files/_count?q=_exists_:attachment.tandem.unread', status: 200, match: {count: 1}}
      - {do: DELETE /_ingest/pipeline/ingest-files, status: 200}

  - name: a strict mapping takes a file without text, and leaves the reason out
    steps:
      - {do: PUT /_ingest/pipeline/ingest-files, body: {processors: [{attachment: {field: data, remove_binary: true, properties: [content_type]}}]}, status: 200}
      - {do: PUT /ingest-files, body: {mappings: {dynamic: strict, properties: {attachment: {properties: {content_type: {type: keyword}}}}}}, status: 200}
      - {do: 'PUT /ingest-files/_doc/1?pipeline=ingest-files', body: {data: 'R0lGODlhAQABAAAAACwAAAAAAQABAAACAUwAOw=='}, status: 201}
      - {do: GET /ingest-files/_doc/1, status: 200, match: {_source: {attachment: {content_type: image/gif}}}}
      - {do: DELETE /_ingest/pipeline/ingest-files, status: 200}

  - name: a damaged file fails its document, and so does whatever remove_binary would lose
    steps:
      - do: POST /_ingest/pipeline/_simulate
        body:
          pipeline:
            processors:
              - {attachment: {field: kept, ignore_missing: true}}
              - {attachment: {field: removed, ignore_missing: true, remove_binary: true}}
          docs:
            - {_source: {removed: 'JVBERi0xLjQgdG9ybg=='}}
            - {_source: {kept: 'JVBERi0xLjQgdG9ybg=='}}
            # XML that breaks off, bytes of no known type, and a message with a damaged PDF.
            - {_source: {kept: 'PD94bWwgdmVyc2lvbj0iMS4wIj8+PGE+VGlkZXM8L2E+PGIgYz0i'}}
            - {_source: {removed: 'AAECAwAAAAQFBgAAAQIDBw=='}}
            - {_source: {removed: &mail 'RnJvbTogQW5uIDxhbm5AZXhhbXBsZS5vcmc+DQpTdWJqZWN0OiBGZXJyeQ0KTUlNRS1WZXJzaW9uOiAxLjANCkNvbnRlbnQtVHlwZTogbXVsdGlwYXJ0L21peGVkOyBib3VuZGFyeT1iDQoNCi0tYg0KDQpTZWUgdGhlIGZpbGUNCi0tYg0KQ29udGVudC1UeXBlOiBhcHBsaWNhdGlvbi9wZGY7IG5hbWU9YS5wZGYNCg0KJVBERi0xLjQgdG9ybg0KLS1iLS0NCg=='}}
            - {_source: {kept: *mail}}
        status: 200
        match:
          docs.0.error.reason: Error parsing document in field [removed]
          docs.1.error.reason: Error parsing document in field [kept]
          docs.2.error.reason: Error parsing document in field [kept]
          docs.3.error.reason: Error parsing document in field [removed]
          docs.4.error.reason: Error parsing document in field [removed]
        regex: {docs.5.doc._source.attachment.tandem.unread: 'a\.pdf'}

  - name: a file that cannot be read runs on_failure where there is one
    steps:
      - {do: PUT /_ingest/pipeline/ingest-files, body: {processors: [{attachment: {field: data}}], on_failure: [{set: {field: why, value: '{{_ingest.on_failure_message}}'}}]}, status: 200}
      - do: POST /_ingest/pipeline/ingest-files/_simulate
        body: {docs: [{_source: {data: 'JVBERi0xLjQgdG9ybg=='}}]}
        status: 200
        match: {docs.0.doc._source.why: "couldn't parse input"}
      - {do: DELETE /_ingest/pipeline/ingest-files, status: 200}

  - name: an unknown property is refused
    steps:
      - {do: PUT /_ingest/pipeline/ingest-files, body: {processors: [{attachment: {field: data, properties: [pages]}}]}, status: 400, match: {error.property_name: properties}}
