using System.Diagnostics;
using System.Threading.Channels;
using Milena.Compatibility.Tests.Differential;
using Milena.Support;

namespace Milena.Client.Tests.Plans;

internal enum JavaConsumer
{
    Plain,
    Share,
}

/// <summary>Runs a plan with Java's client: a process for each member, on the run's clock and ledger.</summary>
internal static class JavaMembers
{
    private const string JobPrefix = "job ";

    public static void SkipUnlessAvailable()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts Java many times; PROFILE=nightly has it");
        Skip.If(KafkaProcess.Libraries is null, "KAFKA_LIBS names no folder of Kafka's jars");
        Skip.IfNot(OperatingSystem.IsLinux(), "only Linux tells whether the threads of Java are busy");
    }

    public static async Task<Ledger> ExecuteAsync(PlanRun run, JavaConsumer consumer)
    {
        var classes = Directory.CreateTempSubdirectory("milena-plan-");
        try
        {
            var classPath = string.Join(Path.PathSeparator, [classes.FullName, .. FindClientJars()]);
            var sources = Directory.GetFiles(Checkout.PathOf("tests/client/Client.Tests/Plans/Harness/Java"));
            using (run.Clock.Hold())
            {
                var compiled =
                    await ExternalProgram.RunAsync("javac", ["-cp", classPath, "-d", classes.FullName, .. sources]);
                compiled.EnsureSuccess();
            }

            string[] arguments =
            [
                .. QuickJava.Options, "-Xmx256M", "-cp", classPath,
                "PlanMember", consumer.ToString(), run.Broker.BootstrapServers, PlanRun.Topic, PlanRun.Group,
            ];
            return await run.ExecuteAsync(member => RunMemberAsync(member, arguments));
        }
        finally
        {
            classes.Delete(recursive: true);
        }
    }

    private static string[] FindClientJars() =>
    [
        .. Directory.GetFiles(KafkaProcess.Libraries!, "kafka-clients-*.jar"),
        .. Directory.GetFiles(KafkaProcess.Libraries!, "slf4j-api-*.jar"),
    ];

    private static async Task RunMemberAsync(Member member, string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo("java", [.. arguments, FormatTime()])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        var input = Channel.CreateUnbounded<string>();
        var writing = WriteLinesAsync(input.Reader, process.StandardInput);
        var errors = process.StandardError.ReadToEndAsync();
        using var killing = member.Killed.Register(process.Kill);
        using var stopping = member.Stopping.Register(() => input.Writer.TryWrite("stop"));
        member.Clock.Activity.Watch(process.Id);
        member.Clock.Advanced += SendTime;
        try
        {
            await HandleJobsAsync(member, process.StandardOutput, input.Writer);
            await process.WaitForExitAsync();
            Assert.True(process.ExitCode == 0, await errors);
        }
        finally
        {
            member.Clock.Advanced -= SendTime;
            member.Clock.Activity.Forget(process.Id);
            process.Kill();
            input.Writer.Complete();

            // The pipe breaks when the process ends.
            await writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        string FormatTime() => $"{member.Clock.GetUtcNow().ToUnixTimeMilliseconds()}";

        void SendTime() => input.Writer.TryWrite(FormatTime());
    }

    private static async Task HandleJobsAsync(Member member, StreamReader output, ChannelWriter<string> input)
    {
        while (await output.ReadLineAsync() is { } line)
        {
            Assert.StartsWith(JobPrefix, line, StringComparison.Ordinal);
            try
            {
                await member.HandleAsync(line[JobPrefix.Length..]);
                input.TryWrite("done");
            }
            catch (JobFailedException)
            {
                input.TryWrite("failed");
            }
        }
    }

    private static async Task WriteLinesAsync(ChannelReader<string> lines, StreamWriter destination)
    {
        await foreach (var line in lines.ReadAllAsync())
        {
            await destination.WriteLineAsync(line);
        }
    }
}
