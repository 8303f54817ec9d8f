api 51 AlterUserScramCredentials 0-0 flexible 0+

request
  Deletions []ScramCredentialDeletion 0+                      # credentials to remove
    Name string 0+                                            # the user
    Mechanism int8 0+                                         # the SCRAM mechanism: 0 unknown, 1 SCRAM-SHA-256, 2 SCRAM-SHA-512
  Upsertions []ScramCredentialUpsertion 0+                    # credentials to add or replace
    Name string 0+                                            # the user
    Mechanism int8 0+                                         # the SCRAM mechanism: 0 unknown, 1 SCRAM-SHA-256, 2 SCRAM-SHA-512
    Iterations int32 0+                                       # how often the password is hashed, 4096 to 16384
    Salt bytes 0+                                             # random bytes that are hashed with the password
    SaltedPassword bytes 0+                                   # the password after salting and hashing

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  Results []AlterUserScramCredentialsResult 0+                # one entry a user
    User string 0+                                            # the user
    ErrorCode error 0+                                        # what went wrong, 0 for nothing
    ErrorMessage string 0+ null 0+                            # the same in words, null where the code says it all
