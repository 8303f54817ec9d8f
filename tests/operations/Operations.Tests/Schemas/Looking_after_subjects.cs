using Milena.Operations.Schemas;
using Milena.Operations.Services;
using Milena.Schemas;
using Milena.Testing;

namespace Milena.Operations.Tests.Schemas;

public sealed class Looking_after_subjects(Looking_after_subjects.Cluster milena) : IClassFixture<Looking_after_subjects.Cluster>, IDisposable
{
    private const string First = """{"type":"record","name":"User","fields":[{"name":"id","type":"int"}]}""";
    private const string Wider = """{"type":"record","name":"User","fields":[{"name":"id","type":"int"},{"name":"mail","type":"string","default":""}]}""";
    private const string Broken = """{"type":"record","name":"User","fields":[{"name":"id","type":"int"},{"name":"mail","type":"string"}]}""";

    private readonly HttpClient _http = new();

    private SubjectRegistry Registry => new(_http, new Uri(milena.Broker.SchemaRegistryUrl));

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task A_schema_is_checked_registered_and_found()
    {
        Assert.Empty(await Registry.CheckAsync("users-value", "AVRO", First, []));
        var id = await Registry.RegisterAsync("users-value", "AVRO", First, []);
        var problem = Assert.Single(await Registry.CheckAsync("users-value", "AVRO", Broken, []));
        Assert.Equal(("/fields/1", true), (problem.Path, problem.IsInNew));
        Assert.Empty(await Registry.CheckAsync("users-value", "AVRO", Wider, [], against: 1));
        await Registry.RegisterAsync("users-value", "AVRO", Wider, []);

        var found = Assert.Single((await Registry.FindSubjectsAsync("USERS", 0, 10)).Subjects);
        Assert.Equal(("users-value", "AVRO", 2, 2, new SubjectCompatibility("BACKWARD", IsOwn: false)), (found.Subject, found.Type, found.Versions, found.Latest, found.Compatibility));
        Assert.Equal((id, 1), ((await Registry.GetVersionAsync("users-value", 1)).Id, (await Registry.GetVersionAsync("users-value", 1)).Version));
    }

    [Fact]
    public async Task What_is_no_schema_is_a_problem_and_not_an_error() =>
        Assert.NotEqual("", Assert.Single(await Registry.CheckAsync("new-value", "AVRO", """{"type":"recor"}""", [])).Reason);

    [Fact]
    public async Task Compatibility_is_a_subjects_own_or_that_of_all()
    {
        await Registry.RegisterAsync("strict-value", "AVRO", First, []);
        await Registry.SetCompatibilityAsync("strict-value", "FULL");
        Assert.Equal(new SubjectCompatibility("FULL", IsOwn: true), await Registry.GetCompatibilityAsync("strict-value"));
        await Registry.SetCompatibilityAsync("strict-value", null);
        Assert.False((await Registry.GetCompatibilityAsync("strict-value")).IsOwn);
    }

    [Fact]
    public async Task References_are_told_at_both_ends_and_keep_a_version_from_being_deleted()
    {
        await Registry.RegisterAsync("address", "AVRO", """{"type":"record","name":"Address","fields":[]}""", []);
        await Registry.RegisterAsync("person", "AVRO", """{"type":"record","name":"Person","fields":[{"name":"home","type":"Address"}]}""", [new SchemaReference("Address", "address", 1)]);
        Assert.Equal([("person", 1)], await Registry.ListReferrersAsync("address", 1));
        Assert.Equal([new SchemaReference("Address", "address", 1)], (await Registry.GetVersionAsync("person", null)).References);
        await Assert.ThrowsAsync<ServiceException>(() => Registry.DeleteAsync("address"));
        await Registry.DeleteAsync("person");
        await Registry.DeleteAsync("address");
        Assert.True((await Assert.ThrowsAsync<ServiceException>(() => Registry.ListVersionsAsync("address"))).IsNotFound);
    }

    public sealed class Cluster() : MilenaFixture(new TestBrokerOptions { SchemaRegistry = true });
}
