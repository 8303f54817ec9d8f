using System.Text.RegularExpressions;

namespace Milena.Repository.Tests.Architecture;

/// <summary>.NET throws if the system lacks a socket option, so all are set through <c>SocketOptions</c>.</summary>
public sealed partial class SocketOptionUseTests
{
    [Fact]
    public void Only_SocketOptions_sets_socket_options()
    {
        var files = SourceProject.All.SelectMany(project => project.Sources)
            .Where(file => Setter().IsMatch(File.ReadAllText(file)));
        Assert.Equal(["SocketOptions.cs"], files.Select(Path.GetFileName).Distinct());
    }

    [GeneratedRegex(@"\.Set(Raw)?SocketOption\(|\b(NoDelay|LingerState|ReceiveBufferSize|SendBufferSize) = ")]
    private static partial Regex Setter();
}
