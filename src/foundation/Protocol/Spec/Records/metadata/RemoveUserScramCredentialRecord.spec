record 22 RemoveUserScramCredentialRecord 0 flexible 0+
  Name string 0+                                              # the user
  Mechanism int8 0+                                           # the SCRAM mechanism: 0 unknown, 1 SCRAM-SHA-256, 2 SCRAM-SHA-512
