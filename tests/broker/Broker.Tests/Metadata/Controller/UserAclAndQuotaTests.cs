using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Security.Authentication;
using Milena.Security.Quotas;

namespace Milena.Broker.Tests.Metadata.Controller;

public sealed class UserAclAndQuotaTests
{
    private static readonly byte[] Salt = [1, 2, 3];

    [Fact]
    public void A_SCRAM_credential_can_be_added_restored_from_a_snapshot_and_deleted()
    {
        var image = ApplyToEmptyImage(
            AlterUserScramCredentialsDecision.Decide(
                MetadataImage.Empty, new() { Upsertions = [User("alice", ScramHash.Sha512)] }));
        var restored = Images.Of([.. ImageRecords.Of(image)]);
        var credential = restored.Access.Users["alice"][ScramHash.Sha512];
        Assert.Equal(
            (true, false), (credential!.IsOf(ScramHash.Sha512, "secret"), credential.IsOf(ScramHash.Sha512, "other")));
        Assert.Null(restored.Access.Users["alice"][ScramHash.Sha256]);
        image = image.Apply(
            [
                .. AlterUserScramCredentialsDecision.Decide(
                    image, new() { Deletions = [new() { Name = "alice", Mechanism = 2 }] }).Records,
            ]);
        Assert.Empty(image.Access.Users);
    }

    [Fact]
    public void Invalid_credentials_are_rejected_individually()
    {
        var decision = AlterUserScramCredentialsDecision.Decide(MetadataImage.Empty, new()
        {
            Deletions = [new() { Name = "nobody", Mechanism = 1 }, new() { Name = "twice", Mechanism = 1 }],
            Upsertions =
            [
                User("good"), User("twice"), User(""), User("few", iterations: 4095), User("many", iterations: 16385),
                new() { Name = "hash", Mechanism = 3, Iterations = 4096, Salt = Salt },
                new() { Name = "short", Mechanism = 1, Iterations = 4096, Salt = Salt, SaltedPassword = new byte[31] },
            ],
        });
        var errors = ((AlterUserScramCredentialsResponse)decision.Response).Results.ToDictionary(
            result => result.User, result => result.ErrorCode);
        Assert.Equal(
            new Dictionary<string, ErrorCode>
            {
                ["nobody"] = ErrorCode.ResourceNotFound,
                ["twice"] = ErrorCode.DuplicateResource,
                ["good"] = ErrorCode.None,
                [""] = ErrorCode.UnacceptableCredential,
                ["few"] = ErrorCode.UnacceptableCredential,
                ["many"] = ErrorCode.UnacceptableCredential,
                ["hash"] = ErrorCode.UnsupportedSaslMechanism,
                ["short"] = ErrorCode.UnacceptableCredential,
            },
            errors);
        Assert.Equal("good", Assert.IsType<UserScramCredentialRecord>(Assert.Single(decision.Records)).Name);
    }

    [Fact]
    public void A_duplicate_ACL_is_stored_once()
    {
        var request = new CreateAclsRequest { Creations = [Rule("orders"), Rule("orders"), Rule("")] };
        var decision = CreateAclsDecision.Decide(MetadataImage.Empty, request, Decisions.Context());
        Assert.Equal(
            [ErrorCode.None, ErrorCode.None, ErrorCode.InvalidRequest],
            ((CreateAclsResponse)decision.Response).Results.Select(result => result.ErrorCode));
        var image = ApplyToEmptyImage(decision);
        Assert.Single(image.Access.Rules);
        Assert.Empty(CreateAclsDecision.Decide(image, request, Decisions.Context()).Records);
    }

    [Fact]
    public void ACLs_can_be_deleted_with_overlapping_filters()
    {
        // Protocol codes: 1 means "any" in every filter field. Resource type 2 is a topic, and 99 is invalid.
        // Pattern type 2 is "match", 3 is "literal", and 4 is "prefixed".
        var image = ApplyToEmptyImage(
            CreateAclsDecision.Decide(
                MetadataImage.Empty,
                new() { Creations = [Rule("orders"), Rule("ord", pattern: 4), Rule("*"), Rule("payments")] },
                Decisions.Context()));
        var decision = DeleteAclsDecision.Decide(image, new()
        {
            Filters =
            [
                new()
                {
                    ResourceTypeFilter = 2, ResourceNameFilter = "orders", PatternTypeFilter = 2,
                    PrincipalFilter = null, HostFilter = null,
                    Operation = 1, PermissionType = 1
                },
                new()
                {
                    ResourceTypeFilter = 1, ResourceNameFilter = "orders", PatternTypeFilter = 3,
                    PrincipalFilter = null, HostFilter = null,
                    Operation = 1, PermissionType = 1
                },
                new()
                {
                    ResourceTypeFilter = 99,
                    PatternTypeFilter = 3,
                    PrincipalFilter = null,
                    HostFilter = null,
                    Operation = 1,
                    PermissionType = 1
                },
            ],
        });
        var results = ((DeleteAclsResponse)decision.Response).FilterResults;
        Assert.Equal(
            [(ErrorCode.None, 3), (ErrorCode.None, 1), (ErrorCode.InvalidRequest, 0)],
            results.Select(result => (result.ErrorCode, result.MatchingAcls.Count)));
        Assert.Equal("payments", Assert.Single(image.Apply([.. decision.Records]).Access.Rules.Values).ResourceName);
    }

    [Fact]
    public void Quotas_are_set_removed_and_kept_in_a_snapshot()
    {
        var image = ApplyToEmptyImage(
            AlterQuotas(
                MetadataImage.Empty,
                ("user", "alice"),
                Set(QuotaKeys.ProducerByteRate, 1000),
                Set(QuotaKeys.RequestPercentage, 12.5)));
        image = image.Apply([.. AlterQuotas(image, ("user", null), Set(QuotaKeys.ConsumerByteRate, 5)).Records]);
        Assert.Empty(AlterQuotas(image, ("user", null), Set(QuotaKeys.ConsumerByteRate, 5)).Records);
        image = Images.Of([.. ImageRecords.Of(image)]);
        Assert.Equal([1000, 12.5], image.Access.Quotas[new(new("alice"), null, null)].Values);
        image = image.Apply(
            [
                .. AlterQuotas(
                    image,
                    ("user", null),
                    new AlterClientQuotasRequest.OpData { Key = QuotaKeys.ConsumerByteRate, Remove = true }).Records,
            ]);
        Assert.Single(image.Access.Quotas);
    }

    [Theory]
    [InlineData("user", "", QuotaKeys.ProducerByteRate, 5)]
    [InlineData("group", "a", QuotaKeys.ProducerByteRate, 5)]
    [InlineData("user", "a", "byte_rate", 5)]
    [InlineData("user", "a", QuotaKeys.ConnectionCreationRate, 5)]
    [InlineData("user", "a", QuotaKeys.ProducerByteRate, 0.5)]
    [InlineData("user", "a", QuotaKeys.ProducerByteRate, -1)]
    [InlineData("user", "a", QuotaKeys.RequestPercentage, double.NaN)]
    [InlineData("ip", "somewhere", QuotaKeys.ConnectionCreationRate, 5)]
    public void An_invalid_quota_is_rejected(string type, string name, string key, double value)
    {
        var decision = AlterQuotas(MetadataImage.Empty, (type, name), Set(key, value));
        Assert.Equal(
            ErrorCode.InvalidRequest, ((AlterClientQuotasResponse)decision.Response).Entries.Single().ErrorCode);
        Assert.Empty(decision.Records);
    }

    private static MetadataImage ApplyToEmptyImage(Decision decision) =>
        MetadataImage.Empty.Apply([.. decision.Records]);

    private static AlterClientQuotasRequest.OpData Set(string key, double value) => new() { Key = key, Value = value };

    private static Decision AlterQuotas(
        MetadataImage image, (string Type, string? Name) entity, params AlterClientQuotasRequest.OpData[] changes) =>
            AlterClientQuotasDecision.Decide(
            image,
            new()
            {
                Entries =
                [
                    new()
                    {
                        Entity = [new() { EntityType = entity.Type, EntityName = entity.Name }],
                        Ops = [.. changes],
                    },
                ],
            });

    private static AlterUserScramCredentialsRequest.ScramCredentialUpsertion User(
        string name, ScramHash hash = ScramHash.Sha256, int iterations = 4096) => new()
        {
            Name = name,
            Mechanism = (sbyte)hash,
            Iterations = iterations,
            Salt = Salt,
            SaltedPassword = ScramCredential.SaltedPassword(hash, "secret", Salt, iterations),
        };

    /// <summary>An ACL that allows alice to read a topic. The default pattern type is "literal".</summary>
    private static CreateAclsRequest.AclCreation Rule(string topic, sbyte pattern = 3) => new()
    {
        ResourceType = 2,
        ResourceName = topic,
        ResourcePatternType = pattern,
        Principal = "User:alice",
        Host = "*",
        Operation = 3,
        PermissionType = 3,
    };
}
