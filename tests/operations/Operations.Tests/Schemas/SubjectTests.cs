using System.Net.Http.Json;
using Milena.Operations.Schemas;
using Milena.Operations.Services;
using Milena.Schemas;
using Milena.Testing;

namespace Milena.Operations.Tests.Schemas;

public sealed class SubjectTests(SubjectTests.Cluster milena) : IClassFixture<SubjectTests.Cluster>, IDisposable
{
    private const string InitialSchema = """{"type":"record","name":"User","fields":[{"name":"id","type":"int"}]}""";
    private const string CompatibleSchema = """{"type":"record","name":"User","fields":[{"name":"id","type":"int"},{"name":"mail","type":"string","default":""}]}""";
    private const string IncompatibleSchema =
        """{"type":"record","name":"User","fields":[{"name":"id","type":"int"},{"name":"mail","type":"string"}]}""";

    private readonly HttpClient _http = new();

    private SubjectRegistry Registry => new(_http, new Uri(milena.Broker.SchemaRegistryUrl));

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task A_schema_is_checked_registered_and_found()
    {
        Assert.Empty(await Registry.CheckAsync("users-value", "AVRO", InitialSchema, []));
        var id = await Registry.RegisterAsync("users-value", "AVRO", InitialSchema, []);
        var problem = Assert.Single(await Registry.CheckAsync("users-value", "AVRO", IncompatibleSchema, []));
        Assert.Equal(("/fields/1", true), (problem.Path, problem.IsInNew));
        Assert.Empty(await Registry.CheckAsync("users-value", "AVRO", CompatibleSchema, [], against: 1));
        await Registry.RegisterAsync("users-value", "AVRO", CompatibleSchema, []);

        var found = Assert.Single((await Registry.FindSubjectsAsync("USERS", 0, 10)).Subjects);
        Assert.Equal(
            ("users-value", "AVRO", 2, 2, new SettingValue("BACKWARD", Own: null)),
            (found.Subject, found.Type, found.Versions, found.Latest, found.Compatibility));
        Assert.Equal(
            (id, 1),
            ((await Registry.GetVersionAsync("users-value", 1)).Id,
                (await Registry.GetVersionAsync("users-value", 1)).Version));
    }

    [Fact]
    public async Task Checking_an_invalid_schema_returns_a_problem_instead_of_throwing() =>
        Assert.NotEqual(
            "", Assert.Single(await Registry.CheckAsync("new-value", "AVRO", """{"type":"recor"}""", [])).Reason);

    [Fact]
    public async Task Subject_compatibility_can_be_overridden_and_reset()
    {
        await Registry.RegisterAsync("strict-value", "AVRO", InitialSchema, []);
        await Registry.SetAsync(RegistrySetting.Compatibility, "strict-value", "FULL");
        Assert.Equal(
            new SettingValue("FULL", "FULL"), await Registry.GetAsync(RegistrySetting.Compatibility, "strict-value"));
        await Registry.SetAsync(RegistrySetting.Compatibility, "strict-value", null);
        Assert.Null((await Registry.GetAsync(RegistrySetting.Compatibility, "strict-value")).Own);
    }

    [Fact]
    public async Task Resetting_subject_compatibility_keeps_the_other_settings()
    {
        var settings = new Uri($"{milena.Broker.SchemaRegistryUrl}/config/normal-value");
        (await _http.PutAsJsonAsync(settings, new { compatibility = "FULL", normalize = true }))
            .EnsureSuccessStatusCode();
        await Registry.SetAsync(RegistrySetting.Compatibility, "normal-value", null);
        Assert.Equal(
            new SettingValue("BACKWARD", null), await Registry.GetAsync(RegistrySetting.Compatibility, "normal-value"));
        Assert.Equal("""{"normalize":true}""", await _http.GetStringAsync(settings));
    }

    [Fact]
    public async Task Subjects_are_scoped_to_a_context_and_inherit_its_mode()
    {
        var level = SchemaContexts.LevelOf("staging");
        await Registry.RegisterAsync($"{level}cars-value", "AVRO", InitialSchema, []);
        await Registry.RegisterAsync("cars-value", "AVRO", InitialSchema, []);
        await Registry.SetAsync(RegistrySetting.Mode, level, "READONLY");
        Assert.Contains(".staging", await Registry.ListContextsAsync());
        var staged = Assert.Single((await Registry.FindSubjectsAsync("cars", 0, 10, ".staging")).Subjects);
        Assert.Equal((":.staging:cars-value", new SettingValue("READONLY", null)), (staged.Subject, staged.Mode));
        Assert.Equal(
            "READWRITE", Assert.Single((await Registry.FindSubjectsAsync("cars", 0, 10, ".")).Subjects).Mode.InForce);
        await Assert.ThrowsAsync<ServiceException>(
            () => Registry.RegisterAsync(staged.Subject, "AVRO", CompatibleSchema, []));
        await Registry.SetAsync(RegistrySetting.Mode, level, null);
        await Registry.RegisterAsync(staged.Subject, "AVRO", CompatibleSchema, []);
    }

    [Fact]
    public async Task Referrers_are_resolved_in_the_context_of_the_schema()
    {
        await Registry.RegisterAsync("first-value", "AVRO", InitialSchema, []);
        await Registry.RegisterAsync("second-value", "AVRO", CompatibleSchema, []);
        await Registry.RegisterAsync(":.shop:part", "AVRO", """{"type":"record","name":"Part","fields":[]}""", []);
        await Registry.RegisterAsync(
            ":.shop:kit",
            "AVRO",
            """{"type":"record","name":"Kit","fields":[{"name":"part","type":"Part"}]}""",
            [new("Part", "part", 1)]);
        Assert.Equal([(":.shop:kit", 1)], await Registry.ListReferrersAsync(":.shop:part", 1));
    }

    [Fact]
    public async Task Switching_to_import_mode_keeps_soft_deleted_schemas()
    {
        var id =
            await Registry.RegisterAsync("gone-value", "AVRO", """{"type":"record","name":"Gone","fields":[]}""", []);
        await Registry.DeleteAsync("gone-value");
        await Registry.SetAsync(RegistrySetting.Mode, "gone-value", RegistrySetting.Import);
        Assert.Contains(
            "Gone", await _http.GetStringAsync(new Uri($"{milena.Broker.SchemaRegistryUrl}/schemas/ids/{id}")));
    }

    [Fact]
    public async Task References_are_reported_at_both_ends_and_keep_a_version_from_being_deleted()
    {
        await Registry.RegisterAsync("address", "AVRO", """{"type":"record","name":"Address","fields":[]}""", []);
        await Registry.RegisterAsync(
            "person",
            "AVRO",
            """{"type":"record","name":"Person","fields":[{"name":"home","type":"Address"}]}""",
            [new SchemaReference("Address", "address", 1)]);
        Assert.Equal([("person", 1)], await Registry.ListReferrersAsync("address", 1));
        Assert.Equal(
            [new SchemaReference("Address", "address", 1)],
            (await Registry.GetVersionAsync("person", null)).References);
        await Assert.ThrowsAsync<ServiceException>(() => Registry.DeleteAsync("address"));
        await Registry.DeleteAsync("person");
        await Registry.DeleteAsync("address");
        Assert.True(
            (await Assert.ThrowsAsync<ServiceException>(() => Registry.ListVersionsAsync("address"))).IsNotFound);
    }

    public sealed class Cluster() : MilenaFixture(new TestBrokerOptions { SchemaRegistry = true });
}
