using Milena.Commands;
using Milena.Host.Commands.Secure;
using Milena.Wire;

namespace Milena.MultiNode.Tests.Access;

/// <summary>A folder from <c>milena secure init</c>, for nodes in the test's process.</summary>
internal sealed class SecuredFiles : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-secured-").FullName;

    private SecuredFiles()
    {
    }

    /// <summary>The administrator's trust store and login.</summary>
    public SecurityOptions Admin => SecurityOptions.Read(PathOf("client.properties"));

    public static async Task<SecuredFiles> CreateAsync(int nodes)
    {
        var files = new SecuredFiles();
        var hosts = string.Join(',', Enumerable.Repeat("127.0.0.1", nodes));
        await files.RunAsync(new SecureInitCommand([], TimeProvider.System), "--nodes", hosts);
        return files;
    }

    public string PathOf(string name) => Path.Combine(_folder, name);

    /// <summary>The node's file, with free ports and with paths that do not depend on the working directory.</summary>
    public string[] ArgumentsOf(int id, params string[] settings)
    {
        string[] overrides =
        [
            "listeners=CLIENTS://127.0.0.1:0",
            "milena.metrics-listen=none",
            $"ssl.keystore.location={PathOf($"node-{id}.pem")}",
            $"ssl.truststore.location={PathOf("ca.pem")}",
            $"listener.name.cluster.ssl.truststore.location={PathOf("ca.pem")}",
            .. settings,
        ];
        var options = overrides.SelectMany(value => new[] { "--set", value });
        return ["--config", PathOf($"node-{id}.properties"), .. options];
    }

    public async Task RunAsync(ICommand command, params string[] options)
    {
        using var output = new StringWriter();
        Assert.Equal(ExitCodes.Success, await command.RunAsync([_folder, .. options], new Terminal(output, output)));
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);
}
