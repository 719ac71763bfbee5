# The settings of this node. `tandem --config /etc/tandem/opensearch.yml config` lists all of them with their meaning.
path.data: /var/lib/tandem

# As it stands, the node is a cluster of its own on 127.0.0.1:9200, without TLS and passwords.
# For a cluster of several nodes, set these before the first start:
#cluster.name: east
#network.host: 0.0.0.0
#discovery.seed_hosts: [host-a, host-b, host-c]
#cluster.initial_cluster_manager_nodes: [host-a, host-b, host-c]
