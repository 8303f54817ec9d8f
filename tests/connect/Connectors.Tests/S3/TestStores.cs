using System.Diagnostics;
using System.Security.Cryptography;
using Azure.Storage;
using Azure.Storage.Blobs;
using Milena.Connect.Api;
using Milena.Connectors.S3;
using Milena.Connectors.Tests.Http;
using Milena.ObjectStorage;
using Milena.Support;

namespace Milena.Connectors.Tests.S3;

/// <summary>
/// Empty buckets of all three stores: on <see cref="ObjectServer"/>, on Microsoft's Azurite, and on
/// <see cref="GcsMock"/>.
/// </summary>
[CollectionDefinition(Name)]
public sealed class TestStores : ICollectionFixture<TestStores>, IAsyncLifetime
{
    public const string Name = "object stores";
    public const string Amazon = "s3";
    public const string Microsoft = "azure";
    public const string Google = "gcs";

    private const string Account = "milena";

    private readonly Lazy<ObjectServer> _s3 = new();
    private readonly List<TestService> _mocks = [];
    private readonly string _accountKey = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
    private Process? _azurite;
    private int _azuritePort;

    public static TheoryData<string> All => [Amazon, Microsoft, Google];

    public Task<TestBucket> CreateBucketAsync() => _s3.Value.CreateBucketAsync();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (_s3.IsValueCreated)
        {
            _s3.Value.Dispose();
        }

        _azurite?.Kill();
        _azurite?.Dispose();
        await Task.WhenAll(_mocks.Select(mock => mock.DisposeAsync().AsTask()));
    }

    internal Task<TestStore> CreateAsync(string store) => store switch
    {
        Amazon => CreateAtAmazonAsync(),
        Microsoft => CreateAtMicrosoftAsync(),
        _ => CreateAsync(new GcsMock()),
    };

    internal async Task<TestStore> CreateAsync(GcsMock mock)
    {
        var service = await TestService.StartAsync(mock.RespondAsync);
        _mocks.Add(service);
        var url = service.Address.ToString();
        return new TestStore(
            new GcsKind { CheckTimeout = Wait.Timeout },
            new GcsSinkConnector(),
            new()
            {
                ["gcs.bucket.name"] = GcsMock.Bucket,
                ["store.url"] = url,
                ["gcs.credentials.json"] = GcsMock.KeyJson,
            },
            prefix => new GcsBucket(
                new GcsSettings
                {
                    Bucket = GcsMock.Bucket,
                    Prefix = prefix,
                    Url = url,
                    KeyJson = GcsMock.KeyJson,
                    PageSize = 2,
                },
                new GcsSettingNames("", "")));
    }

    private async Task<TestStore> CreateAtAmazonAsync()
    {
        var key = ObjectServer.Key;
        using var bucket = await CreateBucketAsync();
        return new TestStore(
            new S3Kind { CheckTimeout = Wait.Timeout },
            new S3SinkConnector(),
            new()
            {
                ["s3.bucket.name"] = bucket.Name,
                ["store.url"] = bucket.Url,
                ["aws.access.key.id"] = key,
                ["aws.secret.access.key"] = key,
            },
            prefix => new S3Bucket(
                new S3Settings
                {
                    Bucket = bucket.Name,
                    Prefix = prefix,
                    Url = bucket.Url,
                    KeyId = key,
                    Secret = key,
                    PageSize = 2,
                },
                new S3SettingNames("", "", "", "")));
    }

    private async Task<TestStore> CreateAtMicrosoftAsync()
    {
        Skip.IfNot(TestProfile.IsNightly, "Azurite takes a minute to install.");
        if (_azurite is null)
        {
            var program = Path.Combine(ObjectServer.Install("azurite", "3.35.0"), "dist", "src", "blob", "main.js");
            _azuritePort = FreePorts.One();
            _azurite = Process.Start(new ProcessStartInfo(
                "node",
                [
                    program, "--disableTelemetry", "--inMemoryPersistence", "-s", "--blobHost", "127.0.0.1",
                    "--blobPort", $"{_azuritePort}",
                ])
            {
                Environment = { ["AZURITE_ACCOUNTS"] = $"{Account}:{_accountKey}" }
            });
            Wait.Until(() => ServerProcess.Listens(_azuritePort), () => "Azurite answers");
        }

        var url = $"http://127.0.0.1:{_azuritePort}/{Account}";
        var name = $"container-{Guid.NewGuid():N}";
        await new BlobContainerClient(
            new Uri($"{url}/{name}"),
            new StorageSharedKeyCredential(Account, _accountKey),
            new BlobClientOptions(BlobClientOptions.ServiceVersion.V2023_11_03)).CreateAsync();
        return new TestStore(
            new AzureKind { CheckTimeout = Wait.Timeout },
            new AzureBlobStorageSinkConnector(),
            new()
            {
                ["azblob.container.name"] = name,
                ["store.url"] = url,
                ["azblob.account.name"] = Account,
                ["azblob.account.key"] = _accountKey,
            },
            prefix => new AzureBucket(
                new AzureSettings
                {
                    Bucket = name,
                    Prefix = prefix,
                    Url = url,
                    Account = Account,
                    Key = _accountKey,
                    PageSize = 2,
                },
                new AzureSettingNames("", "", "", "")));
    }
}

/// <summary>A test bucket in one kind of object store.</summary>
/// <param name="Settings">The settings that point a connector at the bucket.</param>
/// <param name="Open">Opens the bucket with the given key prefix.</param>
internal sealed record TestStore(
    StoreKind Kind, SinkConnector Sink, Dictionary<string, string?> Settings, Func<string, Bucket> Open)
{
    public ConfigValues Configure(Connector connector, params (string Name, string? Value)[] settings)
    {
        var all = new Dictionary<string, string?>(Settings);
        Array.ForEach(settings, setting => all[setting.Name] = setting.Value);
        return connector.Config.Parse(all);
    }

    public async Task<TestSink> StartSinkAsync(params (string Name, string? Value)[] settings)
    {
        var config = Configure(Sink, settings);
        Assert.Empty(await Sink.FindProblemsAsync(config, default));
        return await TestSink.StartUncheckedAsync(config, Kind);
    }
}
