about: The tables show the same figures as the statistics.

indices: [figures-a]

before:
  - {do: PUT /figures-a, body: {settings: {number_of_replicas: 0}, mappings: {properties: {figures_text: {type: text, fielddata: true}}}}, status: 200}
  - {do: 'PUT /figures-a/_doc/1?refresh=true', body: {figures_text: word}, status: 201}

scenarios:
  - name: an index shows what its shards did, and with pri what its primaries did
    steps:
      - {do: 'GET /_cat/indices/figures-a?h=indexing.index_total,pri.get.total,get.time,sth', status: 200, text: "1 0 0s false\n"}
      - {do: 'GET /_cat/indices/figures-a?h=iito&pri&format=json', status: 200, match: {'': [{iito: '1', pri.iito: '1'}]}}

  - name: the memory of a segment is a plain number
    steps:
      - {do: 'GET /_cat/segments/figures-a?h=size.memory', status: 200, text: "0\n"}

  - name: field data is shown once a sort has loaded it
    steps:
      - {do: 'GET /figures-a/_search?sort=figures_text', status: 200}
      - {do: 'GET /_cat/shards/figures-a?h=fielddata.memory_size', status: 200, raw: ['^[1-9]']}
      - {do: 'GET /_cat/fielddata/figures_*?h=field,size', status: 200, raw: ['^figures_text [1-9]']}
      - {do: 'GET /_cat/fielddata?fields=none', status: 200, text: ''}
