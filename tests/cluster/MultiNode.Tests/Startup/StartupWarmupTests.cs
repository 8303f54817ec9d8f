using Milena.Host.Commands;

namespace Milena.MultiNode.Tests.Startup;

public sealed class StartupWarmupTests
{
    [Fact]
    public void The_warmup_completes_without_an_exception() => Assert.Null(Record.Exception(StartupWarmup.Run));
}
