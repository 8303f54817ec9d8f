using System.Text.Json.Nodes;
using Milena.Client;
using Milena.SchemaRegistry.Mirroring;
using Milena.SchemaRegistry.Storage;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>Tests that encryption keys travel with a mirror's schemas.</summary>
[Trait("Set", "Full")]
public sealed class KeyMirrorTests(MilenaFixture milena) : IClassFixture<MilenaFixture>, IAsyncLifetime
{
    private const string Keks = "/dek-registry/v1/keks";
    private const string Deks = Keks + "/k/deks";

    private readonly Link _link = new();
    private RegistryInTest _source = null!;
    private RegistryInTest _target = null!;
    private RegistryMirror _mirror = null!;
    private bool _isFollowing = true;

    [Theory]
    [InlineData("ENCRYPT", true, 1)]
    [InlineData("ENCRYPT_PAYLOAD", true, 2)]
    [InlineData("ENCRYPT_BY_OWNER", true, 3)]
    [InlineData("ENCRYPT_BY_OWNER", false, 4)]
    public async Task After_each_round_the_target_has_the_keys_of_the_source(string rule, bool expandsKeys, int seed)
    {
        _link.ExpandsKeys = expandsKeys;
        await RegisterRuleAsync(rule);
        await AddAsync(_source, new("a-value@kept"), "AAAA");
        var random = new Random(seed);
        KeyName[] keys = [new("a-value"), new("a-value", 2), new("a-value", 1, "AES256_SIV"), new("a-value@x/1")];
        for (var round = 0; round < 6; round++)
        {
            for (var change = 0; change < 5; change++)
            {
                var key = keys[random.Next(keys.Length)];
                await (random.Next(6) switch
                {
                    0 => _source.DeleteAsync(key.Path),
                    1 => _source.PostAsync(key.Path.Replace("?", "/undelete?", StringComparison.Ordinal), Body("")),
                    2 => ForgetAsync(_source, key),
                    _ => AddAsync(_source, key, $"AA{round}{change}"),
                });
            }

            Assert.Empty(await CopyAsync());
            _isFollowing = false;
            foreach (var key in keys)
            {
                Assert.Equal((await _source.GetAsync(key.Path)).Text, (await _target.GetAsync(key.Path)).Text);
            }

            _isFollowing = true;
        }
    }

    [Theory]
    [InlineData("a-value@1", false, 1)]
    [InlineData("a-value@1", true, 1)]
    [InlineData("a-value", false, 0)]
    public async Task A_copied_erasure_makes_writers_fetch_the_keys_of_owners_again(
        string subject, bool seesSoftDeletion, int expectedCount)
    {
        var key = new KeyName(subject);
        await RegisterRuleAsync();
        await AddAsync(_source, key, "AAAA");
        await CopyAsync();
        if (seesSoftDeletion)
        {
            await _source.DeleteAsync(key.Path);
            await CopyAsync();
        }

        await ForgetAsync(_source, key);
        await CopyAsync();
        await CopyAsync();

        Assert.Null(await FindMaterialAsync(_target, key));
        Assert.Equal(expectedCount, (int?)(await _target.GetAsync($"{Keks}/k?erasures=true")).Json["earlyErasures"]);
    }

    [Fact]
    public async Task A_reader_gets_a_key_before_its_round_and_an_error_while_the_source_is_down()
    {
        await AddAsync(_source, new("a-value@1"), "AAAA");
        Assert.Equal(200, (await _target.GetAsync($"{Keks}/k")).Status);
        Assert.Equal("AAAA", await FindMaterialAsync(_target, new("a-value@1")));

        var unknown = new KeyName("a-value@2");
        (await _target.GetAsync(unknown.Path)).AssertError(40470);
        _link.IsDown = true;
        (await _target.GetAsync(unknown.Path)).AssertError(50003);
        _isFollowing = false;
        (await _target.GetAsync(unknown.Path)).AssertError(40470);
    }

    [Fact]
    public async Task Keys_that_were_made_here_are_never_replaced_or_deleted()
    {
        await RegisterRuleAsync();
        await AddKekAsync(_target);
        await AddAsync(_target, new("a-value@1"), "BBBB");
        await AddAsync(_target, new("a-value@2"), "CCCC");
        await AddAsync(_source, new("a-value@1"), "AAAA");

        Assert.Equal([("a-value", true)], (await CopyAsync()).Select(note => (note.Subject, note.IsConflict)));
        Assert.Equal("BBBB", await FindMaterialAsync(_target, new("a-value@1")));
        Assert.Equal("CCCC", await FindMaterialAsync(_target, new("a-value@2")));
    }

    [Fact]
    public async Task Copies_stay_if_the_source_begins_again_without_its_keys()
    {
        await RegisterRuleAsync();
        await AddAsync(_source, new("a-value"), "AAAA");
        await CopyAsync();
        await ForgetAsync(_source, new("a-value"));
        await _source.DeleteAsync($"{Keks}/k");
        await _source.DeleteAsync($"{Keks}/k?permanent=true");
        await CopyAsync();
        await AddKekAsync(_source);
        await CopyAsync();
        Assert.Equal("AAAA", await FindMaterialAsync(_target, new("a-value")));
    }

    [Fact]
    public async Task Copies_stay_if_the_source_is_restored_without_them_and_later_deletions_follow()
    {
        await RegisterRuleAsync();
        KeyName[] keys = [new("a-value@saved"), new("a-value@lost"), new("a-value@replaced")];
        await Task.WhenAll(keys.Select(key => AddAsync(_source, key, "AAAA")));
        await CopyAsync();

        await milena.Broker.Client.Admin.AlterConfigAsync(
            ConfigResource.Topic($"{_source.Topic}_keys"), "milena.forks", "1800000000:2");
        await ForgetAsync(_source, keys[1]);
        await ForgetAsync(_source, keys[2]);
        await AddAsync(_source, keys[2], "BBBB");
        Assert.True(Assert.Single(await CopyAsync()).IsConflict);

        await ForgetAsync(_source, keys[0]);
        await CopyAsync();
        Assert.Null(await FindMaterialAsync(_target, keys[0]));
        Assert.Equal("AAAA", await FindMaterialAsync(_target, keys[1]));
        Assert.Equal("AAAA", await FindMaterialAsync(_target, keys[2]));
    }

    [Fact]
    public async Task Keys_that_the_source_has_lost_stay_here_and_return_with_a_failback()
    {
        await RegisterRuleAsync();
        KeyName[] keys = [new("a-value@lost"), new("a-value@replaced")];
        await Task.WhenAll(keys.Select(key => AddAsync(_source, key, "AAAA")));
        await CopyAsync();
        await using var producer = milena.Broker.Client.CreateProducer(new ProducerOptions());
        foreach (var key in keys)
        {
            var recordKey = new RecordKey(RecordKey.Dek, $"{key.Algorithm}/{key.Version}/k/{key.Subject}");
            await producer.SendAsync($"{_source.Topic}_keys", recordKey.ToBytes(), (byte[]?)null);
        }

        Assert.Contains("no longer lists", Assert.Single(await CopyAsync()).Text, StringComparison.Ordinal);
        await AddAsync(_source, keys[1], "BBBB");
        Assert.True(Assert.Single(await CopyAsync()).IsConflict);
        await _mirror.CopyAsync(_ => false, _ => true, default);

        Assert.Equal("AAAA", await FindMaterialAsync(_source, keys[0]));
        Assert.Equal("BBBB", await FindMaterialAsync(_source, keys[1]));
        Assert.Equal("AAAA", await FindMaterialAsync(_target, keys[1]));
    }

    [Fact]
    public async Task A_failback_erases_at_the_source_exactly_the_keys_that_were_erased_here()
    {
        await RegisterRuleAsync();
        KeyName[] keys = [new("a-value@gone"), new("a-value@back"), new("a-value@imported"), new("a-value@late")];
        await Task.WhenAll(keys[..3].Select(key => AddAsync(_source, key, "AAAA")));
        await CopyAsync();

        _isFollowing = false;
        await AddAsync(_source, keys[3], "AAAA");
        await Task.WhenAll(keys[..3].Select(key => ForgetAsync(_target, key)));
        await AddAsync(_target, keys[1], "BBBB");
        await AddAsync(_target, keys[2], "AAAA");
        Assert.Empty(await _mirror.CopyAsync(_ => false, _ => true, default));

        _isFollowing = true;
        Assert.Empty(await CopyAsync());
        List<string?> expected = [null, "BBBB", "AAAA", "AAAA"];
        Assert.Equal(expected, await Task.WhenAll(keys.Select(key => FindMaterialAsync(_source, key))));
        Assert.Equal(expected, await Task.WhenAll(keys.Select(key => FindMaterialAsync(_target, key))));
    }

    [Fact]
    public async Task After_the_cutover_each_site_keeps_its_deletions_and_new_keys_go_back()
    {
        await RegisterRuleAsync();
        KeyName[] keys = [new("a-value@1"), new("a-value@2"), new("a-value@3")];
        await AddAsync(_source, keys[0], "AAAA");
        await AddAsync(_source, keys[1], "BBBB");
        await CopyAsync();

        _isFollowing = false;
        await ForgetAsync(_target, keys[0]);
        await ForgetAsync(_source, keys[1]);
        await AddAsync(_target, keys[2], "CCCC");
        Assert.Empty(await _mirror.CopyAsync(_ => false, _ => true, default));
        Assert.Null(await FindMaterialAsync(_target, keys[0]));
        Assert.Equal("BBBB", await FindMaterialAsync(_target, keys[1]));
        Assert.Null(await FindMaterialAsync(_source, keys[1]));
        Assert.Equal("CCCC", await FindMaterialAsync(_source, keys[2]));
    }

    public async Task InitializeAsync()
    {
        _source = await StartAsync(milena.Broker);
        _target = await StartAsync(milena.Broker, options: WithoutTimeouts with { Mirrors = () => [_mirror] });
        var http = new HttpClient(_link) { BaseAddress = _source.Http.BaseAddress };
        _mirror = new RegistryMirror(_target.Local, http) { FollowsKeys = _ => _isFollowing };
        await AddKekAsync(_source);
    }

    public async Task DisposeAsync()
    {
        await _target.DisposeAsync();
        await _source.DisposeAsync();
        _link.Dispose();
    }

    private static async Task AddKekAsync(RegistryInTest registry)
    {
        var kek = new JsonObject { ["name"] = "k", ["kmsType"] = "local-kms", ["kmsKeyId"] = "k" };
        Assert.Equal(200, (await registry.PostAsync(Keks, kek)).Status);
    }

    private static Task<Response> AddAsync(RegistryInTest registry, KeyName key, string material) =>
        registry.PostAsync(Deks, new JsonObject
        {
            ["subject"] = key.Subject,
            ["version"] = key.Version,
            ["algorithm"] = key.Algorithm,
            ["encryptedKeyMaterial"] = material,
        });

    private static async Task ForgetAsync(RegistryInTest registry, KeyName key)
    {
        await registry.DeleteAsync(key.Path);
        await registry.DeleteAsync($"{key.Path}&permanent=true&force=true");
    }

    private static async Task<string?> FindMaterialAsync(RegistryInTest registry, KeyName key) =>
        (string?)(await registry.GetAsync(key.Path)).Json["encryptedKeyMaterial"];

    private async Task RegisterRuleAsync(string type = "ENCRYPT_BY_OWNER")
    {
        var body = Body("\"string\"");
        var phase = type == "ENCRYPT_PAYLOAD" ? "encodingRules" : "domainRules";
        body["ruleSet"] = JsonNode.Parse(
            $$"""{"{{phase}}":[{"name":"r","kind":"TRANSFORM","mode":"WRITEREAD","type":"{{type}}"}]}""");
        Assert.Equal(200, (await _source.PostAsync("/subjects/a-value/versions", body)).Status);
    }

    private Task<IReadOnlyList<SchemaNote>> CopyAsync() => _mirror.CopyAsync(_ => _isFollowing, null, default);

    private sealed record KeyName(string Subject, int Version = 1, string Algorithm = "AES256_GCM")
    {
        public string Path =>
            $"{Deks}/{Uri.EscapeDataString(Subject)}/versions/{Version}?algorithm={Algorithm}&deleted=true";
    }

    private sealed class Link() : DelegatingHandler(new SocketsHttpHandler())
    {
        public bool IsDown { get; set; }

        /// <summary>False for a source that has only Confluent's API.</summary>
        public bool ExpandsKeys { get; set; } = true;

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (IsDown)
            {
                throw new HttpRequestException("Connection refused");
            }

            if (!ExpandsKeys)
            {
                var address = request.RequestUri!.AbsoluteUri;
                request.RequestUri = new Uri(address.Replace("&expand=true", "", StringComparison.Ordinal));
            }

            return base.SendAsync(request, cancellationToken);
        }
    }
}
