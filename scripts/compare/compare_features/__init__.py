"""Generated searches for one search feature each, on data that suits the feature.

A module of this package defines:

    INDEX            the body that creates its index
    documents(rng)   the sources, whose ids are "0", "1", ...; a key "_routing" becomes the routing value
    request(rng)     a search body; a key "?" becomes the query string
    send(call, index, request)
                     optional: sends a request that is not one search, and returns what is to be compared
    ALLOWED          optional: (pattern for the path in the answer, pattern for the request, reason) of differences that are meant to be

Responses must be equal except for times, node ids, the last digits of floats and the order of hits with equal scores. Errors must have
the same status and root cause type.
"""
