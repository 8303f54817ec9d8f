using System.Diagnostics;
using System.Text;
using Milena.Support;

namespace Milena.Connectors.Tests.ClickHouse;

/// <summary>A ClickHouse server for these tests, in a temporary folder. It is started on first use.</summary>
public sealed class ClickHouseProcess : IDisposable
{
    private static readonly string? Program = new[]
    {
        "/usr/sbin/clickhouse-server",
        "/usr/bin/clickhouse-server",
    }.FirstOrDefault(File.Exists);

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-clickhouse-").FullName;
    private readonly HttpClient _http = new();
    private Process? _process;

    public int Port { get; } = FreePorts.One();

    public void Start()
    {
        if (_process is not null)
        {
            return;
        }

        Assert.True(
            Program is not null || Environment.GetEnvironmentVariable("CI") is null,
            "The package clickhouse-server is missing.");
        Skip.If(Program is null, "the package clickhouse-server is missing");
        Write(
            "users.xml",
            "<yandex><profiles><default><allow_experimental_low_cardinality_type>1</allow_experimental_low_cardinality_type></default></profiles><quotas><default/></quotas><users><default><password></password><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota></default></users></yandex>");
        Write(
            "config.xml",
            $"<yandex><logger><level>warning</level><log>{_folder}/log</log></logger><http_port>{Port}</http_port><listen_host>127.0.0.1</listen_host><path>{_folder}/data/</path><tmp_path>{_folder}/tmp/</tmp_path><users_config>{_folder}/users.xml</users_config><default_profile>default</default_profile><default_database>default</default_database><mark_cache_size>5368709</mark_cache_size><timezone>Asia/Tokyo</timezone></yandex>");
        _process = Process.Start(
            new ProcessStartInfo(Program!, [$"--config-file={_folder}/config.xml"]) { WorkingDirectory = _folder })!;
        Wait.Until(
            () => ServerProcess.Responds($"http://127.0.0.1:{Port}/ping"),
            () => $"ClickHouse responds: {(File.Exists($"{_folder}/log") ? File.ReadAllText($"{_folder}/log") : "it has no log")}");
    }

    public void Stop()
    {
        using var process = _process!;
        process.Kill();
        Assert.True(process.WaitForExit(Wait.Timeout), "ClickHouse does not end.");
        _process = null;
    }

    public async Task<string> RunAsync(string statement) =>
        Encoding.UTF8.GetString(await ReadAsync(statement)).TrimEnd('\n');

    public async Task<byte[]> ReadAsync(string statement)
    {
        using var content = new ByteArrayContent(Encoding.UTF8.GetBytes(statement));
        using var response = await _http.PostAsync($"http://127.0.0.1:{Port}/", content);
        var bytes = await response.Content.ReadAsByteArrayAsync();
        Assert.True(response.IsSuccessStatusCode, Encoding.UTF8.GetString(bytes));
        return bytes;
    }

    public void Dispose()
    {
        if (_process is not null)
        {
            Stop();
        }

        _http.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private void Write(string file, string text) => File.WriteAllText(Path.Combine(_folder, file), text);
}
