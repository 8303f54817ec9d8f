using System.Security.Cryptography;
using System.Text;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>Manages permissions (ACLs), and the passwords of users who log in by SCRAM.</summary>
public static class SecurityAdministration
{
    private const int DefaultIterations = 8192;
    private const int SaltBytes = 32;

    extension(AdminClient admin)
    {
        /// <summary>The rules that match a filter; all rules if there is no filter.</summary>
        public Task<IReadOnlyList<AclRule>> DescribeAclsAsync(
            AclFilter? filter = null, CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<IReadOnlyList<AclRule>>(
                "list the ACLs",
                admin.Calls.Routes.Any,
                async request =>
                {
                    filter ??= new AclFilter();
                    var response = await request.RequestAsync(new DescribeAclsRequest
                    {
                        ResourceTypeFilter = (sbyte)filter.ResourceType,
                        ResourceNameFilter = filter.ResourceName,
                        PatternTypeFilter = (sbyte)filter.Pattern,
                        PrincipalFilter = filter.Principal,
                        HostFilter = filter.Host,
                        Operation = (sbyte)filter.Operation,
                        PermissionType = (sbyte)filter.Permission,
                    }).ConfigureAwait(false);
                    var rules = response.Resources.SelectMany(resource => resource.Acls.Select(acl => new AclRule(
                        (AclResourceType)resource.ResourceType,
                        resource.ResourceName,
                        acl.Principal,
                        (AclOperation)acl.Operation,
                        (AclPermission)acl.PermissionType,
                        (AclPattern)resource.PatternType,
                        acl.Host)));
                    request.SetResult(key: "", response.ErrorCode, response.ErrorMessage, [.. rules]);
                },
                cancellation);

        /// <summary>Adds rules. Adding a rule that already exists succeeds.</summary>
        public async Task<Results<AclRule>> CreateAclsAsync(
            IEnumerable<AclRule> rules, CancellationToken cancellation = default) =>
            await admin.Calls.ForEachAsync<AclRule, bool>(
                "create the ACL",
                rules,
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var response = await request.RequestAsync(new CreateAclsRequest
                    {
                        Creations =
                        [
                            .. request.Keys.Select(rule => new CreateAclsRequest.AclCreation
                            {
                                ResourceType = (sbyte)rule.ResourceType,
                                ResourceName = rule.ResourceName,
                                ResourcePatternType = (sbyte)rule.Pattern,
                                Principal = rule.Principal,
                                Host = rule.Host,
                                Operation = (sbyte)rule.Operation,
                                PermissionType = (sbyte)rule.Permission,
                            }),
                        ],
                    }).ConfigureAwait(false);
                    foreach (var (rule, result) in request.Keys.Zip(response.Results))
                    {
                        request.SetResult(rule, result.ErrorCode, result.ErrorMessage, value: true);
                    }
                },
                cancellation).ConfigureAwait(false);

        /// <summary>Deletes the rules that each filter matches.</summary>
        /// <returns>The rules that were deleted, by filter.</returns>
        public Task<Results<AclFilter, IReadOnlyList<AclRule>>> DeleteAclsAsync(
            IEnumerable<AclFilter> filters, CancellationToken cancellation = default) =>
            admin.Calls.ForEachAsync<AclFilter, IReadOnlyList<AclRule>>(
                "delete the ACLs of",
                filters,
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var response = await request.RequestAsync(new DeleteAclsRequest
                    {
                        Filters =
                        [
                            .. request.Keys.Select(filter => new DeleteAclsRequest.DeleteAclsFilter
                            {
                                ResourceTypeFilter = (sbyte)filter.ResourceType,
                                ResourceNameFilter = filter.ResourceName,
                                PatternTypeFilter = (sbyte)filter.Pattern,
                                PrincipalFilter = filter.Principal,
                                HostFilter = filter.Host,
                                Operation = (sbyte)filter.Operation,
                                PermissionType = (sbyte)filter.Permission,
                            }),
                        ],
                    }).ConfigureAwait(false);
                    foreach (var (filter, result) in request.Keys.Zip(response.FilterResults))
                    {
                        var rejected = result.MatchingAcls.Find(acl => acl.ErrorCode != ErrorCode.None);
                        var code = rejected?.ErrorCode ?? result.ErrorCode;
                        var message = rejected?.ErrorMessage ?? result.ErrorMessage;
                        var deletedRules = result.MatchingAcls.Select(acl => new AclRule(
                            (AclResourceType)acl.ResourceType,
                            acl.ResourceName,
                            acl.Principal,
                            (AclOperation)acl.Operation,
                            (AclPermission)acl.PermissionType,
                            (AclPattern)acl.PatternType,
                            acl.Host));
                        request.SetResult(filter, code, message, [.. deletedRules]);
                    }
                },
                cancellation);

        /// <summary>
        /// Lists the users that have SCRAM credentials, with their mechanisms. Passwords are not returned.
        /// </summary>
        public Task<IReadOnlyDictionary<string, IReadOnlyList<ScramCredential>>> DescribeScramUsersAsync(
            CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<IReadOnlyDictionary<string, IReadOnlyList<ScramCredential>>>(
                "list the users' credentials",
                admin.Calls.Routes.Any,
                async request =>
                {
                    var response = await request.RequestAsync(new DescribeUserScramCredentialsRequest { Users = null })
                        .ConfigureAwait(false);
                    var users = new Dictionary<string, IReadOnlyList<ScramCredential>>();
                    foreach (var result in response.Results)
                    {
                        var credentials = result.CredentialInfos.Select(
                            info => new ScramCredential((ScramMechanism)info.Mechanism, info.Iterations));
                        users.Add(result.User, [.. credentials]);
                    }

                    request.SetResult(key: "", response.ErrorCode, response.ErrorMessage, users);
                },
                cancellation);

        /// <summary>Sets or replaces a user's password for a SCRAM mechanism.</summary>
        /// <param name="iterations">The number of hash iterations, from 4096 to 16384.</param>
        /// <exception cref="ClientException">The cluster refuses it.</exception>
        public Task SetScramPasswordAsync(
            string user,
            string password,
            ScramMechanism mechanism = ScramMechanism.Sha512,
            int iterations = DefaultIterations,
            CancellationToken cancellation = default)
        {
            // The password itself never leaves this process.
            var salt = RandomNumberGenerator.GetBytes(SaltBytes);
            var (hash, hashBytes) = mechanism switch
            {
                ScramMechanism.Sha256 => (HashAlgorithmName.SHA256, SHA256.HashSizeInBytes),
                _ => (HashAlgorithmName.SHA512, SHA512.HashSizeInBytes),
            };
            var saltedPassword = Rfc2898DeriveBytes.Pbkdf2(
                Encoding.UTF8.GetBytes(password), salt, iterations, hash, hashBytes);
            return admin.AlterScramUserAsync(user, new AlterUserScramCredentialsRequest
            {
                Upsertions =
                [
                    new()
                    {
                        Name = user,
                        Mechanism = (sbyte)mechanism,
                        Iterations = iterations,
                        Salt = salt,
                        SaltedPassword = saltedPassword,
                    },
                ],
            }, cancellation);
        }

        /// <summary>Deletes a user's password.</summary>
        /// <exception cref="ClientException">The user has none for this mechanism.</exception>
        public Task DeleteScramPasswordAsync(
            string user, ScramMechanism mechanism = ScramMechanism.Sha512, CancellationToken cancellation = default) =>
            admin.AlterScramUserAsync(
                user,
                new AlterUserScramCredentialsRequest
                {
                    Deletions = [new() { Name = user, Mechanism = (sbyte)mechanism }],
                },
                cancellation);

        private Task AlterScramUserAsync(
            string user, AlterUserScramCredentialsRequest alteration, CancellationToken cancellation) =>
            admin.Calls.ExecuteSingleAsync<bool>(
                $"change the password of the user '{user}'",
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var result = (await request.RequestAsync(alteration).ConfigureAwait(false)).Results.Single();
                    request.SetResult(key: "", result.ErrorCode, result.ErrorMessage, value: true);
                },
                cancellation,
                changes: true);
    }
}
