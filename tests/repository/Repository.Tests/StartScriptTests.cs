using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// Tests how the image's start script translates the environment variables of Kafka's image. The node is replaced by a
/// stub that prints its environment.
/// </summary>
[Trait("Set", "Full")]
public sealed class StartScriptTests : IDisposable
{
    private const string Voters = "KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093, 2@b:9093,3@[::1]:9093";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-start-");

    public void Dispose() => _folder.Delete(recursive: true);

    [SkippableTheory]
    [InlineData("KAFKA_LISTENERS=A://0.0.0.0:1,B://0.0.0.0:2", "KAFKA_ADVERTISED_LISTENERS=A://host:1,B://[::1]:2")]
    [InlineData("KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9092", "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://host:29092")]
    [InlineData("MILENA_LOG_LEVEL=warning", "KAFKA_LOG4J_ROOT_LOGLEVEL=WARN")]
    [InlineData("MILENA_LOG_LEVEL=debug", "KAFKA_LOG4J_ROOT_LOGLEVEL=WARN", "MILENA_LOG_LEVEL=debug")]
    [InlineData(
        "MILENA_LOGGERS=Milena.Metadata=WARN,Milena.Sql=DEBUG",
        "KAFKA_LOG4J_LOGGERS=kafka.controller=WARN, other=INFO,Milena.Sql=DEBUG")]
    [InlineData("MILENA_JOIN=a:4053,b:4053,[::1]:4053", Voters, "KAFKA_NODE_ID=2")]
    [InlineData("MILENA_CLUSTER_LISTEN=b:4053", Voters, "KAFKA_NODE_ID=2")]
    [InlineData("MILENA_CLUSTER_LISTEN=own:4053", Voters, "KAFKA_NODE_ID=4", "HOSTNAME=own")]
    [InlineData("MILENA_JOIN=x:1", Voters, "MILENA_JOIN=x:1")]
    public void Variables_of_Kafkas_image_become_settings_unless_Milenas_own_are_given(
        string expected, params string[] variables)
    {
        var (code, output) = Run(variables);
        Assert.True(code == 0, output);
        Assert.Contains(expected, output.Split('\n'));
    }

    [SkippableTheory]
    [InlineData("/etc/kafka/secrets/absent, which is missing", "KAFKA_SSL_KEY_CREDENTIALS=absent")]
    [InlineData("/absent, which is missing", "KAFKA_OPTS=-Djava.security.auth.login.config=/absent")]
    [InlineData("'LOUD' is no value", "KAFKA_LOG4J_ROOT_LOGLEVEL=LOUD")]
    [InlineData("every node here is also a broker", "KAFKA_PROCESS_ROLES=controller")]
    public void Invalid_or_unsupported_variables_fail_startup_with_a_reason(string reason, params string[] variables)
    {
        var (code, output) = Run(variables);
        Assert.Equal(2, code);
        Assert.Contains(reason, output, StringComparison.Ordinal);
    }

    [SkippableFact]
    public void KafkaServer_sections_of_a_JAAS_file_become_settings_with_passwords_unchanged()
    {
        const string Password = """ "a;  b}\"//c/*$d{" """;
        var file = Path.Combine(_folder.FullName, "jaas.conf");
        File.WriteAllText(file, $$"""
            // KafkaServer { Plain required user_gone="1"; };
            KafkaServer { Plain required /* user_gone="2" **/ user_a={{Password}}; };
            sasl_ssl.KafkaServer { Plain required user_b="b"; };
            KafkaClient { Plain required user_gone="3"; };
            """);
        var lines = Run([$"KAFKA_OPTS=-Xmx1g -Djava.security.auth.login.config={file} -Dother"]).Output.Split('\n');
        Assert.Contains($"KAFKA_SASL_JAAS_CONFIG= Plain required   user_a={Password};", lines);
        Assert.Contains("""KAFKA_LISTENER_NAME_SASL__SSL_SASL_JAAS_CONFIG= Plain required user_b="b";""", lines);
        Assert.DoesNotContain(lines, line => line.Contains("user_gone", StringComparison.Ordinal));
    }

    private (int Code, string Output) Run(string[] variables)
    {
        if (!OperatingSystem.IsLinux())
        {
            throw new SkipException("The script is for Linux.");
        }

        var node = Path.Combine(_folder.FullName, "milena");
        // A shell writes the stub. If this process wrote it, a child started by a parallel test could inherit the write
        // handle, and Linux refuses to execute a file that is open for writing.
        Clients.Run("sh", "#!/bin/bash\nexec env\n"u8.ToArray(), ["-ec", """cat >"$0"; chmod +x "$0" """, node]);
        using var script = new RunningProgram(
            [
                "env",
                "-i",
                $"PATH={_folder.FullName}:/usr/bin:/bin",
                .. variables,
                "bash",
                Checkout.PathOf("deploy", "image", "run"),
            ]);
        return (script.WaitForExit(), script.Text);
    }
}
