using Milena.Connect.Api;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime;

/// <summary>Tests that a connector's settings reach no secret that the worker does not offer.</summary>
public sealed class WorkerSecretTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-secrets-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("value.converter.basic.auth.user.info")]
    [InlineData("value.converter.bearer.auth.token")]
    public void Another_registry_does_not_get_the_credentials_of_the_worker(string secret)
    {
        const string Url = "value.converter.schema.registry.url";
        var worker = new Dictionary<string, string?> { [Url] = "https://ours", [secret] = "ada:secret" };

        Assert.Throws<ConfigException>(() => Check(new() { [Url] = "https://other" }));
        Check(new() { [Url] = "https://ours" });
        Check(new() { [Url] = "https://other", [secret] = "" });
        Check(new() { [Url] = "https://other", ["value.converter"] = "AvroConverter" });

        void Check(Dictionary<string, string?> connector) =>
            RegistrySettings.CheckInheritedCredentials("value.converter", connector, worker);
    }

    [SkippableTheory]
    [InlineData("FileConfigProvider", "${p:FOLDER/NAME:key}", "1")]
    [InlineData("DirectoryConfigProvider", "${p:FOLDER:NAME}", "key=1")]
    public void A_provider_follows_only_links_that_stay_inside(string provider, string reference, string value)
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows permits links only to administrators.");
        var allowed = _folder.CreateSubdirectory("allowed").FullName;
        File.WriteAllText(Path.Combine(_folder.FullName, "secret"), "key=1");

        // Kubernetes mounts a secret this way.
        var version = Directory.CreateDirectory(Path.Combine(allowed, "..2026_01_01"));
        File.WriteAllText(Path.Combine(version.FullName, "in"), "key=1");
        Directory.CreateSymbolicLink(Path.Combine(allowed, "..data"), version.Name);
        File.CreateSymbolicLink(Path.Combine(allowed, "in"), "..data/in");

        File.CreateSymbolicLink(Path.Combine(allowed, "out"), "../secret");
        var worker = new Dictionary<string, string?>
        {
            ["config.providers"] = "p",
            ["config.providers.p.class"] = provider,
            ["config.providers.p.param.allowed.paths"] = allowed,
        };

        Assert.Equal(value, Resolve("in"));
        Assert.Throws<ConfigException>(() => Resolve("out"));

        string? Resolve(string name)
        {
            var setting = reference.Replace("NAME", name, StringComparison.Ordinal)
                .Replace("FOLDER", allowed, StringComparison.Ordinal);
            return new ConfigProviders(worker)
                .Resolve(new Dictionary<string, string?> { ["password"] = setting })["password"];
        }
    }
}
