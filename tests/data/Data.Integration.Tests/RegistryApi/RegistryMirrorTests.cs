using System.Net;
using System.Text.Json.Nodes;
using Milena.SchemaRegistry;
using Milena.SchemaRegistry.Mirroring;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>Tests the mirror that copies schemas from a source registry to a target registry, and back.</summary>
public sealed class RegistryMirrorTests(MilenaFixture milena) : IClassFixture<MilenaFixture>, IAsyncLifetime
{
    private const string AllSchemasPath = "/schemas?deleted=true&subjectPrefix=:*:";

    private readonly Link _link = new();
    private RegistryInTest _source = null!;
    private RegistryInTest _target = null!;
    private RegistryMirror[] _mirrors = [];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_mirror_copies_ids_versions_references_deletions_contexts_rules_and_settings(bool listsSchemas)
    {
        _link.ListsSchemas = listsSchemas;
        await _source.PutAsync("/config", new JsonObject { ["compatibility"] = "NONE" });
        await _source.RegisterAsync("z-part", Record("Part", "a:int"));
        await _source.RegisterAsync("z-part", Record("Part", "a:long"));
        await RegisterWithReferenceAsync(_source, "a-value", 2);
        await _source.DeleteAsync("/subjects/z-part/versions/1");
        await _source.RegisterAsync(":.other:a-value", "\"bytes\"");
        var bodyWithRules = Body("\"string\"");
        bodyWithRules["ruleSet"] = JsonNode.Parse(
            """{"domainRules":[{"name":"r","kind":"CONDITION","mode":"WRITE","type":"CEL","expr":"true"}]}""");
        Assert.Equal(200, (await _source.PostAsync("/subjects/ruled/versions", bodyWithRules)).Status);
        await _source.PutAsync("/config/a-value", new JsonObject { ["compatibility"] = "FULL" });

        Assert.Empty(await CopyAsync());
        foreach (var path in new[] { AllSchemasPath, "/config", "/config/a-value", "/subjects/z-part/versions" })
        {
            Assert.Equal((await _source.GetAsync(path)).Text, (await _target.GetAsync(path)).Text);
        }

        // A second copy writes nothing to either registry.
        var written = _target.Local.Log.State.NextOffset;
        Assert.Empty(await CopyAsync());
        Assert.Equal(written, _target.Local.Log.State.NextOffset);
        Assert.Equal(0, _link.Writes);
    }

    [Fact]
    public async Task Deletions_and_settings_are_copied_only_for_subjects_that_the_source_still_owns()
    {
        await _source.RegisterAsync("a-value", "\"int\"");
        await _source.RegisterAsync("b-value", "\"long\"");
        await CopyAsync();
        await _target.PutAsync("/config/b-value", new JsonObject { ["compatibility"] = "FULL" });
        await _source.DeleteAsync("/subjects/a-value");
        await _source.DeleteAsync("/subjects/b-value");
        await _mirrors[0].CopyAsync(subject => subject != "b-value", null, default);
        Assert.Equal(["b-value"], (await _target.GetAsync("/subjects")).Texts);
        Assert.Equal("FULL", (string?)(await _target.GetAsync("/config/b-value")).Json["compatibilityLevel"]);
        Assert.Equal(200, (await _target.GetAsync("/schemas/ids/1")).Status);
    }

    [Fact]
    public async Task A_schema_not_yet_copied_is_fetched_on_demand_and_keeps_its_id()
    {
        GetOrCreateMirror();
        var sourceId = await _source.RegisterAsync("a-value", "\"int\"");
        Assert.Equal("\"int\"", (string?)(await _target.GetAsync($"/schemas/ids/{sourceId}")).Json["schema"]);
        Assert.Equal(
            await _source.RegisterAsync("b-value", "\"long\""), await _target.RegisterAsync("b-value", "\"long\""));
        var idInOtherContext = await _source.RegisterAsync(":.other:c", "\"bytes\"");
        Assert.Equal("\"bytes\"", (await _target.Schemas.GetAsync(idInOtherContext, ":.other:c")).Schema.CanonicalText);
        (await _target.GetAsync("/schemas/ids/99")).AssertError(40403);

        _link.IsDown = true;
        (await _target.GetAsync("/schemas/ids/99")).AssertError(50003);
        Assert.Equal(sourceId, await _target.RegisterAsync("a-value", "\"int\""));
        Assert.True(await _target.RegisterAsync("d-value", "\"float\"") > RegistryMirror.FirstLocalId);
    }

    [Fact]
    public async Task A_conflicting_id_is_reported_and_schemas_that_reference_it_are_not_copied()
    {
        await _target.RegisterAsync("z-part", Record("Part", "mine:int"));
        await _source.RegisterAsync("z-part", Record("Part", "theirs:int"));
        var referrer = await RegisterWithReferenceAsync(_source, "a-value", 1);
        await _source.RegisterAsync("b-value", "\"int\"");
        Assert.Equal(
            ["a-value", "z-part"],
            (await CopyAsync()).Where(note => note.IsConflict).Select(note => note.Subject).Order());
        Assert.Equal(["b-value", "z-part"], (await _target.GetAsync("/subjects")).Texts);
        (await _target.GetAsync($"/schemas/ids/{referrer}")).AssertError(40403);

        await _target.DeleteAsync("/subjects/z-part");
        await _target.DeleteAsync("/subjects/z-part?permanent=true");
        Assert.Empty(await CopyAsync());
        Assert.Equal((await _source.GetAsync(AllSchemasPath)).Text, (await _target.GetAsync(AllSchemasPath)).Text);
    }

    [Fact]
    public async Task Ids_stay_consistent_when_both_registries_accept_registrations()
    {
        await _source.PutAsync("/config", new JsonObject { ["compatibility"] = "NONE" });
        await CopyAsync();
        var ids = new List<int>();
        for (var round = 0; round < 3; round++)
        {
            ids.Add(await _target.RegisterAsync("z-part", Record("Part", $"own{round}:int")));
            ids.Add(await _target.RegisterAsync("own-value", Record("Other", $"own{round}:int")));
            ids.Add(await _source.RegisterAsync("z-part", Record("Part", $"source{round}:int")));
            ids.Add(
                await RegisterWithReferenceAsync(
                    _source, $"a{round}-value", (await _source.GetAsync("/subjects/z-part/versions")).Numbers.Last()));
            // The first round copies only one subject back. The source then continues to assign its own IDs.
            var notes = await _mirrors[0].CopyAsync(_ => true, subject => round > 0 || subject == "z-part", default);
            Assert.DoesNotContain(notes, note => note.IsConflict);
        }

        Assert.Equal(ids.Count, ids.Distinct().Count());
        foreach (var path in ids.Select(id => $"/schemas/ids/{id}?format=resolved"))
        {
            Assert.Equal(
                (string)(await _source.GetAsync(path)).Json["schema"]!,
                (string)(await _target.GetAsync(path)).Json["schema"]!);
        }

        (await _source.GetAsync("/mode/z-part")).AssertError(40409);
        var written = _target.Local.Log.State.NextOffset;
        var writes = _link.Writes;
        await _mirrors[0].CopyAsync(_ => true, _ => true, default);
        Assert.Equal((written, writes), (_target.Local.Log.State.NextOffset, _link.Writes));
    }

    [Theory]
    [InlineData(null, 0)]
    [InlineData(9999, 0)]
    [InlineData(0, 9999)]
    [InlineData(5, 4)]
    public void New_ids_never_collide_with_uncopied_source_ids_even_if_the_source_had_a_mirror(
        int? sourceSlot, int ownSlot)
    {
        var source = new RegistryOptions { IdentitySlot = () => sourceSlot };
        var own = new RegistryOptions { IdentitySlot = () => ownSlot };
        foreach (var highestCopied in new[]
        {
            0,
            1,
            RegistryMirror.FirstLocalId - 1,
            RegistryMirror.FirstLocalId + ownSlot,
            1_500_000_001,
        })
        {
            Assert.Empty(IdsAfter(highestCopied, source).Intersect(IdsAfter(highestCopied, own)));
        }

        Assert.True(RegistryMirror.NewId(int.MaxValue - 5, own) < 0);

        static IEnumerable<int> IdsAfter(int highest, RegistryOptions options) =>
            Enumerable.Range(0, 9999).Select(_ => highest = RegistryMirror.NewId(highest + 1, options));
    }

    [Fact]
    public async Task Global_settings_are_not_copied_if_the_target_has_its_own_subjects()
    {
        await _target.RegisterAsync("mine", "\"int\"");
        await _source.PutAsync("/config", new JsonObject { ["compatibility"] = "NONE" });
        Assert.Equal(["the registry", "mine"], (await CopyAsync()).Select(note => note.Subject));
        Assert.Equal("BACKWARD", (string?)(await _target.GetAsync("/config")).Json["compatibilityLevel"]);
    }

    [Fact]
    public async Task A_local_id_is_reported_when_the_source_counts_up_to_it()
    {
        GetOrCreateMirror();
        await _target.RegisterAsync("mine", "\"int\"");
        var localId = (int)(await _target.GetAsync("/subjects/mine/versions/1")).Json["id"]!;
        await _source.PutAsync("/mode", new JsonObject { ["mode"] = "IMPORT" });

        await ImportAtSourceAsync("near", localId - 10);
        Assert.Empty(await CopyAsync());

        await ImportAtSourceAsync("next", localId - 9);
        Assert.Contains($"It has the id {localId},", Assert.Single(await CopyAsync()).Text, StringComparison.Ordinal);

        async Task ImportAtSourceAsync(string subject, int id)
        {
            var body = Body(Record(subject, "a:int"));
            body["id"] = id;
            body["version"] = 1;
            Assert.Equal(200, (await _source.PostAsync($"/subjects/{subject}/versions", body)).Status);
        }
    }

    public async Task InitializeAsync()
    {
        _source = await StartAsync(milena.Broker);
        _target = await StartAsync(milena.Broker, options: WithoutTimeouts with { Mirrors = () => _mirrors });
    }

    public async Task DisposeAsync()
    {
        await _target.DisposeAsync();
        await _source.DisposeAsync();
        _link.Dispose();
    }

    private static async Task<int> RegisterWithReferenceAsync(RegistryInTest registry, string subject, int version)
    {
        var body = Body(Record("Whole", "part:Part"));
        body["references"] = new JsonArray(
            new JsonObject { ["name"] = "Part", ["subject"] = "z-part", ["version"] = version });
        return (int)(await registry.PostAsync($"/subjects/{subject}/versions", body)).Json["id"]!;
    }

    private RegistryMirror GetOrCreateMirror()
    {
        if (_mirrors is [])
        {
            _mirrors = [new(_target.Local, new HttpClient(_link) { BaseAddress = _source.Http.BaseAddress })];
        }

        return _mirrors[0];
    }

    private Task<IReadOnlyList<SchemaNote>> CopyAsync() => GetOrCreateMirror().CopyAsync(_ => true, null, default);

    /// <summary>The mirror's HTTP connection to the source. Counts writes and simulates failures.</summary>
    private sealed class Link() : DelegatingHandler(new SocketsHttpHandler())
    {
        public bool IsDown { get; set; }

        public bool ListsSchemas { get; set; } = true;

        public int Writes { get; private set; }

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (request.Method != HttpMethod.Get)
            {
                Writes++;
            }

            if (IsDown)
            {
                throw new HttpRequestException("Connection refused");
            }

            if (!ListsSchemas && request.RequestUri!.AbsolutePath == "/schemas")
            {
                return Task.FromResult(new HttpResponseMessage(HttpStatusCode.NotFound));
            }

            return base.SendAsync(request, cancellationToken);
        }
    }
}
