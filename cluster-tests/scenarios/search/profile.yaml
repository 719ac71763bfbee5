about: The times and counts of the stages of a search.

indices: [profile-a]

differences:
  - {name: own-stages, why: "Tandem names its own stages, where OpenSearch names Java classes."}

scenarios:
  - name: queries, collectors and aggregations are measured
    steps:
      - do: POST /profile-a/_bulk?refresh=true
        lines: [{index: {}}, {text: a b, n: 1}, {index: {}}, {text: a, n: 2}, {index: {}}, {text: c, n: 2}]
        status: 200
      - do: POST /profile-a/_search
        body: {profile: true, query: {bool: {must: [{term: {text: a}}, {term: {text: b}}]}}}
        status: 200
        match:
          hits.total.value: 1
          profile.shards.0.searches.0.query.0.type: BooleanQuery
          profile.shards.0.searches.0.query.0.description: +text:a +text:b
          profile.shards.0.searches.0.query.0.breakdown.score_count: 1
          profile.shards.0.searches.0.query.0.children.1.type: TermQuery
          profile.shards.0.searches.0.query.0.children.1.description: 'text:b'
          profile.shards.0.searches.0.collector.0.reason: search_top_hits
          profile.shards.0.aggregations: []
        regex: {profile.shards.0.id: '\]\[profile-a\]\[0\]$'}
      - do: POST /profile-a/_search
        body: {profile: true, size: 0, query: {term: {text: a}}, aggs: {numbers: {terms: {field: n}, aggs: {total: {sum: {field: n}}}}}}
        status: 200
        match:
          profile.shards.0.searches.0.collector.0.children.1.reason: aggregation
          profile.shards.0.aggregations.0.description: numbers
          profile.shards.0.aggregations.0.breakdown.collect_count: 2
          profile.shards.0.aggregations.0.children.0.description: total
        differs:
          name: own-stages
          tandem: {match: {profile.shards.0.aggregations.0.type: terms}}
          opensearch: {match: {profile.shards.0.aggregations.0.type: NumericTermsAggregator}}
      - {do: POST /profile-a/_search, body: {profile: false}, status: 200, absent: [profile]}
