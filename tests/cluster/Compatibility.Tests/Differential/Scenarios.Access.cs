using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>Scenarios for SCRAM users and quotas. To stay independent, they use distinct names or clean up.</summary>
public static partial class Scenarios
{
    private static IEnumerable<Func<Session, IRequestMessage>> AlterUserScramCredentials(short version)
    {
        // Mechanism 1 is SCRAM-SHA-256 and 2 is SCRAM-SHA-512. Valid iteration counts are 4096 to 16384.
        AlterUserScramCredentialsRequest.ScramCredentialUpsertion Add(
            string name, sbyte mechanism = 1, int iterations = 4096) =>
            new()
            {
                Name = name,
                Mechanism = mechanism,
                Iterations = iterations,
                Salt = new byte[16],
                SaltedPassword = new byte[mechanism == 2 ? 64 : 32]
            };
        AlterUserScramCredentialsRequest.ScramCredentialDeletion Remove(string name, sbyte mechanism = 1) =>
            new() { Name = name, Mechanism = mechanism };
        yield return _ => new AlterUserScramCredentialsRequest { Upsertions = [Add("alter-a")] };
        yield return _ => new AlterUserScramCredentialsRequest { Upsertions = [Add("alter-a", 2)] };
        yield return _ => new AlterUserScramCredentialsRequest { Upsertions = [Add("")] };
        yield return _ => new AlterUserScramCredentialsRequest { Upsertions = [Add("alter-b", iterations: 4095)] };
        yield return _ => new AlterUserScramCredentialsRequest { Upsertions = [Add("alter-b", iterations: 16385)] };
        yield return _ => new AlterUserScramCredentialsRequest { Upsertions = [Add("alter-b", 0)] };
        yield return _ => new AlterUserScramCredentialsRequest { Upsertions = [Add("alter-b", 3)] };
        yield return _ => new AlterUserScramCredentialsRequest { Upsertions = [Add("alter-b"), Add("alter-b", 2)] };
        yield return _ =>
            new AlterUserScramCredentialsRequest { Deletions = [Remove("alter-a")], Upsertions = [Add("alter-a", 2)] };
        yield return _ => new AlterUserScramCredentialsRequest { Deletions = [Remove("nobody")] };
        yield return _ => new AlterUserScramCredentialsRequest { Deletions = [Remove("alter-a", 3)] };
        yield return _ => new AlterUserScramCredentialsRequest { Deletions = [Remove("")] };
        yield return _ => new AlterUserScramCredentialsRequest { Deletions = [Remove("alter-a")] };
        yield return _ => new AlterUserScramCredentialsRequest { Deletions = [Remove("alter-a", 2)] };
        yield return _ => new AlterUserScramCredentialsRequest { Deletions = [Remove("alter-a", 2)] };
        yield return _ => new AlterUserScramCredentialsRequest();
    }

    private static IEnumerable<Func<Session, IRequestMessage>> DescribeUserScramCredentials(short version)
    {
        DescribeUserScramCredentialsRequest Describe(params string[] names) =>
            new()
            {
                Users = [.. names.Select(name => new DescribeUserScramCredentialsRequest.UserName { Name = name })],
            };
        yield return session =>
        {
            session.Prepare<AlterUserScramCredentialsResponse>(
                ApiKey.AlterUserScramCredentials, 0, new AlterUserScramCredentialsRequest
                {
                    Upsertions =
                    [
                        new()
                        {
                            Name = "described",
                            Mechanism = 2,
                            Iterations = 5000,
                            Salt = new byte[16],
                            SaltedPassword = new byte[64],
                        },
                    ],
                });
            Session.Await(
                "user",
                () =>
                    session.Prepare<DescribeUserScramCredentialsResponse>(
                        ApiKey.DescribeUserScramCredentials, 0, Describe("described")).Results[0].CredentialInfos.Count > 0);
            return Describe("described");
        };
        yield return _ => Describe("nobody");
        yield return _ => Describe("described", "described");
        yield return _ => Describe("");
    }

    private static IEnumerable<Func<Session, IRequestMessage>> AlterClientQuotas(short version)
    {
        AlterClientQuotasRequest Alter(
            (string Type, string? Name)[] entity, params (string Key, double? Value)[] quotas) => new()
            {
                Entries =
            [
                new()
                {
                    Entity =
                    [
                        .. entity.Select(
                            part => new AlterClientQuotasRequest.EntityData
                            {
                                EntityType = part.Type,
                                EntityName = part.Name,
                            }),
                    ],
                    Ops =
                    [
                        .. quotas.Select(
                            quota => new AlterClientQuotasRequest.OpData
                            {
                                Key = quota.Key,
                                Value = quota.Value ?? 0,
                                Remove = quota.Value is null,
                            })
                    ],
                },
            ],
            };
        (string, string?)[] user = [("user", $"quota-{version}")];
        yield return _ => Alter(user, ("producer_byte_rate", 1e9), ("request_percentage", 1000.5));
        yield return _ => Alter([.. user, ("client-id", null)], ("consumer_byte_rate", 1e9));
        yield return _ => Alter(user, ("no_such_rate", 1));
        yield return _ => Alter(user, ("connection_creation_rate", 1));
        yield return _ => Alter(user, ("producer_byte_rate", 0.5));
        yield return _ => Alter([], ("producer_byte_rate", 1));
        yield return _ => Alter([("user", "")], ("producer_byte_rate", 1));
        yield return _ => Alter([("group", "a")], ("producer_byte_rate", 1));
        yield return _ => Alter([.. user, ("ip", "10.0.0.1")], ("connection_creation_rate", 1));
        yield return _ => Alter([("ip", "10.0.0.1")], ("producer_byte_rate", 1));
        yield return _ =>
            Alter(user, ("producer_byte_rate", null), ("request_percentage", null), ("consumer_byte_rate", null));
        yield return _ => Alter([.. user, ("client-id", null)], ("consumer_byte_rate", null));
        yield return _ => new AlterClientQuotasRequest();
    }

    private static IEnumerable<Func<Session, IRequestMessage>> DescribeClientQuotas(short version)
    {
        // Match type 0 is an exact name, 1 the default entity, and 2 any name.
        DescribeClientQuotasRequest Describe(bool strict, params (string Type, sbyte Match, string? Name)[] parts) =>
            new()
            {
                Strict = strict,
                Components =
                [
                    .. parts.Select(
                        part => new DescribeClientQuotasRequest.ComponentData
                        {
                            EntityType = part.Type,
                            MatchType = part.Match,
                            Match = part.Name,
                        })
                ],
            };
        var name = $"described-{version}";
        yield return session =>
        {
            session.Prepare<AlterClientQuotasResponse>(ApiKey.AlterClientQuotas, 1, new AlterClientQuotasRequest
            {
                Entries =
                [
                    new()
                    {
                        Entity = [new() { EntityType = "client-id", EntityName = name }],
                        Ops = [new() { Key = "producer_byte_rate", Value = 1e9 }]
                    }
                ],
            });
            Session.Await(
                "quota",
                () =>
                    session.Prepare<DescribeClientQuotasResponse>(
                        ApiKey.DescribeClientQuotas, 1, Describe(true, ("client-id", 0, name))).Entries?.Count > 0);
            return Describe(false, ("client-id", 0, name));
        };
        yield return _ => Describe(true, ("client-id", 0, name));
        yield return _ => Describe(true, ("client-id", 0, name), ("user", 2, null));
        yield return _ => Describe(false, ("client-id", 0, "none"));
        yield return _ => Describe(false, ("client-id", 0, null));
        yield return _ => Describe(false, ("client-id", 1, name));
        yield return _ => Describe(false, ("client-id", 3, name));
        yield return _ => Describe(false, ("group", 0, name));
        yield return _ => Describe(false, ("", 0, name));
        yield return _ => Describe(false, ("client-id", 0, name), ("client-id", 2, null));
        yield return _ => Describe(false, ("client-id", 0, name), ("ip", 2, null));
    }
}
