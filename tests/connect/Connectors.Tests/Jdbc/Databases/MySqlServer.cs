using System.Diagnostics;
using Milena.Support;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>A server of MariaDB or MySQL with a binary log, in a folder of its own.</summary>
internal sealed partial class MySqlServer : IDisposable
{
    private const string MariaDb = "/usr/sbin/mariadbd";

    private static readonly string? MySql = Environment.GetEnvironmentVariable("MYSQLD")
        ?? (ServerProcess.FindInstalled("mysql") is { } installed ? Path.Combine(installed, "bin", "mysqld") : null);

    private readonly string _kind;
    private readonly string _data;
    private readonly string[] _options;
    private Process? _process;

    /// <param name="kind">mariadb or mysql.</param>
    public MySqlServer(string kind, params string[] options)
    {
        var program = kind == "mysql" ? MySql : MariaDb;
        var skipReason = kind == "mysql" ? ServerProcess.Missing("MySQL") : "mariadb-server is missing";
        Skip.IfNot(File.Exists(program), skipReason);
        _kind = kind;
        _data = Directory.CreateTempSubdirectory("milena-mysql-").FullName;
        // Each server needs its own tmpdir. On startup, a server deletes all temporary tables there, which would
        // crash another server that is using them.
        string[] common =
            ["--no-defaults", $"--datadir={_data}/data", $"--tmpdir={_data}", $"--user={Environment.UserName}"];
        if (kind == "mysql")
        {
            PostgreSqlServer.Run(MySql!, [.. common, "--initialize-insecure"]);
        }
        else
        {
            PostgreSqlServer.Run(
                "/usr/bin/mariadb-install-db",
                [.. common, "--auth-root-authentication-method=normal", "--skip-test-db"]);
        }

        string[] vendorOptions = kind == "mysql"
            ? ["--mysqlx=OFF", "--gtid-mode=ON", "--enforce-gtid-consistency=ON"]
            : ["--log-slave-updates"];
        _options =
        [
            .. common, $"--port={Port}", "--bind-address=127.0.0.1", $"--socket={_data}/socket",
            $"--log-error={_data}/log.err", "--sql-mode=",
            "--innodb-flush-log-at-trx-commit=0", "--sync-binlog=0", "--log-bin=binlog", "--binlog-format=ROW",
            $"--server-id={Port}",
            "--max-allowed-packet=16M", .. vendorOptions, .. options,
        ];
        Start();
    }

    public int Port { get; } = FreePorts.One();

    public void Start()
    {
        _process = Process.Start(new ProcessStartInfo(_kind == "mysql" ? MySql! : MariaDb, _options))!;
        Wait.Until(
            () => ServerProcess.Listens(Port),
            () => $"{_kind} responds: {(File.Exists($"{_data}/log.err") ? File.ReadAllText($"{_data}/log.err") : "it has no log")}");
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
        Directory.Delete(_data, recursive: true);
    }
}
