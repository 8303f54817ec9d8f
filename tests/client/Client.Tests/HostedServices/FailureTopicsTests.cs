using Microsoft.Extensions.Hosting;
using Milena.Client.Hosting;
using Milena.Model;
using Milena.Support;
using Milena.Testing;
using Milena.Wire;

namespace Milena.Client.Tests.HostedServices;

[Collection(KafkaFixture.Collection)]
[Trait("Set", "Full")]
public sealed class FailureTopicsTests(KafkaFixture kafka)
{
    private const string Source = "hosted-failures";
    private const string Retries = $"{Source}-retry";
    private const string DeadLetters = $"{Source}-dead";

    [SkippableFact]
    public async Task A_consumer_creates_its_topics_on_Kafka()
    {
        Skip.If(kafka.Port == 0, "KAFKA_LIBS names no folder of Kafka's jars");
        var address = $"127.0.0.1:{kafka.Port}";
        await using var client = MilenaClient.Connect(address);

        await AssertBecomesDeadLetterAsync(client, address, new ClientOptions());

        var settings = await client.Admin.DescribeConfigsAsync(ConfigResource.Topic(DeadLetters));
        Assert.Equal("1310735", settings["max.message.bytes"].Value);
    }

    [Fact]
    public async Task A_consumer_needs_only_Read_and_Write_on_existing_topics()
    {
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions
        {
            Settings = new Dictionary<string, string>
            {
                ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                ["super.users"] = "User:admin;User:ANONYMOUS",
                ["listener.security.protocol.map"] = "PLAINTEXT:SASL_PLAINTEXT",
                ["sasl.enabled.mechanisms"] = "PLAIN",
                ["sasl.mechanism.inter.broker.protocol"] = "PLAIN",
                ["sasl.jaas.config"] =
                    "Module required username=admin password=secret user_admin=secret user_app=secret;",
            },
        });
        await using var admin = MilenaClient.Connect(broker.BootstrapServers, CreateLogin("admin"));
        await admin.Admin.EnsureTopicsAsync([new(Source), new(Retries), new(DeadLetters)]);
        AclRule[] rules =
        [
            new(AclResourceType.Group, Source, "User:app", AclOperation.Read),
            new(AclResourceType.Topic, Source, "User:app", AclOperation.Read),
            new(AclResourceType.Topic, Retries, "User:app", AclOperation.Read),
            new(AclResourceType.Topic, Retries, "User:app", AclOperation.Write),
            new(AclResourceType.Topic, DeadLetters, "User:app", AclOperation.Write),
        ];
        (await admin.Admin.CreateAclsAsync(rules)).ThrowIfFailed();
        await broker.WaitForMetadataAsync();

        await AssertBecomesDeadLetterAsync(admin, broker.BootstrapServers, CreateLogin("app"));
    }

    private static ClientOptions CreateLogin(string user) => new()
    {
        Security = new() { Sasl = new SaslOptions { Mechanism = "PLAIN", User = user, Password = "secret" } },
    };

    private static async Task AssertBecomesDeadLetterAsync(MilenaClient observer, string address, ClientOptions login)
    {
        await observer.SendAsync(Source, "key", "poison");
        var failed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Services.AddMilenaClient(address, _ => login).AddMilenaConsumer<string, string>(
            Source,
            Source,
            (_, _, _) => FailAsync(),
            new HostedConsumerOptions { RetryTopics = [new(Retries, TimeSpan.Zero)], DeadLetterTopic = DeadLetters });
        using var host = builder.Build();
        await host.StartAsync();

        // An earlier reader would create the dead-letter topic.
        await failed.Task.InTime();
        await using var letters = observer.CreateConsumer<string, string>([DeadLetters], group: null);
        Assert.Equal("poison", (await letters.NextAsync(Wait.Token())).Value);
        await host.StopAsync();

        Task FailAsync()
        {
            failed.TrySetResult();
            return Task.FromException(new IOException("The handler fails."));
        }
    }
}
