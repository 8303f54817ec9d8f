using System.Diagnostics;
using FirebirdSql.Data.FirebirdClient;
using Milena.Support;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>Debian's Firebird, with its settings, users and databases in a folder of its own.</summary>
internal sealed class FirebirdServer : IDisposable
{
    public const string Program = "/usr/sbin/firebird";

    private readonly string _root = Directory.CreateTempSubdirectory("milena-firebird-").FullName;
    private readonly int _port = FreePorts.One();
    private Process? _process;

    public FirebirdServer()
    {
        var installed = Directory.GetDirectories("/usr/lib")
            .Select(folder => Path.Combine(folder, "firebird"))
            .Where(Directory.Exists)
            .SelectMany(Directory.GetDirectories).First();
        foreach (var name in new[] { "plugins", "plugins.conf", "intl", "firebird.msg" })
        {
            File.CreateSymbolicLink(Path.Combine(_root, name), Path.Combine(installed, name));
        }

        File.WriteAllLines(
            $"{_root}/firebird.conf",
            [$"RemoteServicePort = {_port}", "RemoteBindAddress = 127.0.0.1", $"SecurityDatabase = {_root}/users.fdb"]);
        File.WriteAllText(
            $"{_root}/users.sql",
            $"CREATE DATABASE '{_root}/users.fdb'; CREATE USER SYSDBA PASSWORD 'hammer'; COMMIT;\n");
        using var setup = Run("isql-fb", "-quiet", "-bail", "-user", "SYSDBA", "-input", $"{_root}/users.sql");
        setup.WaitForExit();
        Assert.Equal(0, setup.ExitCode);
        Start();
    }

    public TestDatabase Create(string name)
    {
        FbConnection.CreateDatabase(GetConnectionString(name), pageSize: 8192, forcedWrites: false);
        return new TestDatabase(
            "firebird", $"jdbc:firebirdsql://127.0.0.1:{_port}/{_root}/{name}.fdb?user=SYSDBA&password=hammer");
    }

    public void Start()
    {
        _process = Run(Program);
        Wait.Until(() => ServerProcess.Listens(_port), () => "Firebird answers");
    }

    public void Kill()
    {
        _process?.Kill();
        _process?.WaitForExit();
        _process?.Dispose();
        _process = null;
    }

    public void Dispose()
    {
        Kill();
        Directory.Delete(_root, recursive: true);
    }

    private string GetConnectionString(string name) =>
        $"DataSource=127.0.0.1;Port={_port};Database={_root}/{name}.fdb;User=SYSDBA;Password=hammer;Charset=UTF8;Pooling=false";

    /// <remarks>
    /// Redirects standard input, because the server would treat an inherited socket as a client connection.
    /// </remarks>
    private Process Run(string program, params string[] arguments) =>
        Process.Start(new ProcessStartInfo(program, arguments)
        {
            RedirectStandardInput = true,
            Environment = { ["FIREBIRD"] = _root, ["FIREBIRD_LOCK"] = $"{_root}/locks" },
        })!;
}
