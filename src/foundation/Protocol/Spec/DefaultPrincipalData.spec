data DefaultPrincipalData 0 flexible 0+
  Type string 0+                                              # the kind of principal, such as User
  Name string 0+                                              # its name within that kind
  TokenAuthenticated bool 0+                                  # whether it proved itself by a delegation token
