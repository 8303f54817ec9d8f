# A cluster with logins and ACLs on every port. README.md creates the Secret with its passwords.
variablesSecret: streams-passwords

# With a certificate in tls.secret, use SASL_SSL here and below.
listener:
  protocol: SASL_PLAINTEXT

settings:
  security.inter.broker.protocol: SASL_PLAINTEXT
  sasl.mechanism.inter.broker.protocol: PLAIN
  sasl.enabled.mechanisms: SCRAM-SHA-512,PLAIN
  authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
  super.users: User:admin;User:node;Service:connect;Service:sql
