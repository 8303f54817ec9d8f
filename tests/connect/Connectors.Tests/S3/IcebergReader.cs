using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using Avro.File;
using Avro.Generic;
using Milena.ObjectStorage;
using Milena.Support;
using Parquet;

namespace Milena.Connectors.Tests.S3;

/// <summary>
/// Reads an Iceberg table like a query engine, starting from its version hint. Uses Apache's Avro library.
/// </summary>
internal sealed class IcebergReader(Bucket bucket, string table = "orders")
{
    private static readonly string? Python = Environment.GetEnvironmentVariable("ICEBERG_PYTHON");

    /// <summary>
    /// Starts Trino with the schema <c>iceberg.lake</c>, in which tables of this store's server can be registered.
    /// </summary>
    /// <param name="catalog">The settings of a catalog; null for a Hive metastore in files.</param>
    public static async Task<TrinoServer> StartTrinoAsync(TestStore store, string? catalog = null)
    {
        var trino = new TrinoServer();
        try
        {
            catalog ??= $"iceberg.catalog.type=TESTING_FILE_METASTORE\nhive.metastore.catalog.dir=file://{trino.Folder}/metastore";
            trino.AddCatalog("iceberg", $"""
                {catalog}
                iceberg.register-table-procedure.enabled=true
                hive.s3.endpoint={store.Settings["store.url"]}
                hive.s3.path-style-access=true
                hive.s3.aws-access-key={ObjectServer.Key}
                hive.s3.aws-secret-key={ObjectServer.Key}
                """);
            trino.Start();
            await trino.QueryAsync("CREATE SCHEMA iceberg.lake");
            return trino;
        }
        catch
        {
            trino.Dispose();
            throw;
        }
    }

    public async Task<JsonNode> MetadataAsync()
    {
        var version = Encoding.ASCII.GetString(
            await ReadAsync($"{bucket.Address}/iceberg/{table}/metadata/version-hint.text"));
        return JsonNode.Parse(
            await ReadAsync($"{bucket.Address}/iceberg/{table}/metadata/v{version}.metadata.json"),
            documentOptions: new() { MaxDepth = 200 })!;
    }

    /// <summary>The names and types of the current columns, without nested ones.</summary>
    public async Task<string> ColumnsAsync() => string.Join(
        ", ",
        (await MetadataAsync())["schemas"]!.AsArray()[^1]!["fields"]!.AsArray()
        .Select(node => $"{node!["name"]} {(node["type"] as JsonObject)?["type"] ?? node["type"]}"));

    /// <param name="snapshot">An index into the table's snapshot list.</param>
    public async Task<List<GenericRecord>> ManifestsAsync(Index snapshot) =>
        await ReadAvroAsync((string)(await MetadataAsync())["snapshots"]!.AsArray()[snapshot]!["manifest-list"]!, null);

    /// <summary>The data files of the current snapshot.</summary>
    public async Task<List<(byte[] Bytes, long Rows)>> FilesAsync()
    {
        var files = new List<(byte[], long)>();
        foreach (var manifest in await ManifestsAsync(^1))
        {
            foreach (var entry in await ReadAvroAsync((string)manifest["manifest_path"], manifest["manifest_length"]))
            {
                var file = (GenericRecord)entry["data_file"];
                files.Add(
                    (await ReadAsync((string)file["file_path"], file["file_size_in_bytes"]),
                        (long)file["record_count"]));
            }
        }

        return files;
    }

    /// <summary>The column <c>id</c> of the current snapshot, sorted.</summary>
    public async Task<List<long>> IdsAsync()
    {
        var ids = new List<long>();
        foreach (var (bytes, rows) in await FilesAsync())
        {
            await using var reader = await ParquetReader.CreateAsync(new MemoryStream(bytes));
            using var group = reader.OpenRowGroupReader(0);
            var values = new long?[rows];
            Assert.Equal(values.Length, group.RowCount);
            await group.ReadAsync<long>(reader.Schema.DataFields.Single(field => field.Name == "id"), values);
            ids.AddRange(values.Select(id => id!.Value));
        }

        return [.. ids.Order()];
    }

    /// <summary>All rows as pyiceberg reads them, in the JSON that Trino prints.</summary>
    public Task<string[]> ScanAsync() => QueryAsync("");

    /// <summary>Runs <c>read_iceberg.py</c> on a copy of the bucket.</summary>
    /// <returns>A line of JSON for each row.</returns>
    public async Task<string[]> QueryAsync(string query)
    {
        Skip.IfNot(File.Exists(Python), "ICEBERG_PYTHON names no Python with pyiceberg, pyarrow and duckdb");
        var copy = Directory.CreateTempSubdirectory("milena-iceberg-");
        try
        {
            foreach (var listedObject in await bucket.ListAsync("", () => { }, default))
            {
                Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(copy.FullName, listedObject.Name))!);
                await File.WriteAllBytesAsync(Path.Combine(copy.FullName, listedObject.Name),
                    await ReadAsync($"{bucket.Address}/{listedObject.Name}"));
            }

            var script = Checkout.InProject("Connectors.Tests", "S3/read_iceberg.py");
            using var python = Process.Start(
                new ProcessStartInfo(Python!, ["-B", script, bucket.Address, copy.FullName, $"iceberg/{table}", query])
                {
                    RedirectStandardOutput = true,
                    RedirectStandardError = true
                })!;
            var texts =
                await Task.WhenAll(python.StandardOutput.ReadToEndAsync(), python.StandardError.ReadToEndAsync());
            await python.WaitForExitAsync();
            Assert.True(python.ExitCode == 0, texts[1]);
            return texts[0].Split('\n', StringSplitOptions.RemoveEmptyEntries);
        }
        finally
        {
            copy.Delete(recursive: true);
        }
    }

    private async Task<List<GenericRecord>> ReadAvroAsync(string address, object? length)
    {
        using var reader = DataFileReader<GenericRecord>.OpenReader(new MemoryStream(await ReadAsync(address, length)));
        return [.. reader.NextEntries];
    }

    private async Task<byte[]> ReadAsync(string address, object? length = null)
    {
        Assert.StartsWith($"{bucket.Address}/", address);
        var found = await bucket.FindAsync(address[(bucket.Address.Length + 1)..], default);
        Assert.True(found is not null, $"{address} is missing.");
        Assert.Equal(length ?? found.Bytes.LongLength, found.Bytes.LongLength);
        return found.Bytes;
    }
}
