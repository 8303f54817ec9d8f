record 11 UserScramCredentialRecord 0 flexible 0+
  Name string 0+                                              # the user
  Mechanism int8 0+                                           # the SCRAM mechanism: 0 unknown, 1 SCRAM-SHA-256, 2 SCRAM-SHA-512
  Salt bytes 0+                                               # random bytes that are hashed with the password
  StoredKey bytes 0+                                          # what the client's proof is checked against (RFC 5802)
  ServerKey bytes 0+                                          # what the broker's own proof is made of (RFC 5802)
  Iterations int32 0+                                         # how often the password is hashed, 4096 to 16384
