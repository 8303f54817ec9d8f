using Milena.Security.Authentication;
using Milena.Support;

namespace Milena.Foundation.Tests.Security;

public sealed class SessionCredentialTests
{
    [Fact]
    public async Task A_check_that_throws_ends_the_credential()
    {
        var credential = SessionCredential.Rechecked(
            () => throw new InvalidOperationException(), TimeSpan.Zero, TimeProvider.System);

        await Assert.ThrowsAsync<InvalidOperationException>(() => Wait.UntilAsync(() => !credential.IsValid));

        Assert.False(credential.IsValid);
    }
}
