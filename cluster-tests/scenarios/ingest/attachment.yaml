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

  - name: an unknown property is refused
    steps:
      - {do: PUT /_ingest/pipeline/ingest-files, body: {processors: [{attachment: {field: data, properties: [pages]}}]}, status: 400, match: {error.property_name: properties}}
