using Microsoft.Extensions.Time.Testing;
using Milena.Security.Authentication;

namespace Milena.Foundation.Tests.Security;

/// <summary>Tests the cache that avoids verifying a password again on every request.</summary>
public sealed class PasswordCacheTests : IPasswords
{
    private readonly FakeTimeProvider _time = new();
    private readonly CachedPasswords _passwords;
    private string _correctPassword = "secret";
    private int _verifications;

    public PasswordCacheTests() => _passwords = new CachedPasswords(this, _time);

    [Fact]
    public async Task A_correct_password_is_cached_for_a_minute_or_until_the_credential_changes()
    {
        Assert.Equal(
            (true, true, 1),
            (await VerifyWithCacheAsync("alice", "secret"), await VerifyWithCacheAsync("alice", "secret"),
                _verifications));
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal((true, 2), (await VerifyWithCacheAsync("alice", "secret"), _verifications));
        _correctPassword = "another";
        Assert.Equal(
            (false, true, 4),
            (await VerifyWithCacheAsync("alice", "secret"), await VerifyWithCacheAsync("alice", "another"),
                _verifications));
    }

    [Fact]
    public async Task A_wrong_password_is_never_cached()
    {
        await VerifyWithCacheAsync("alice", "secret");
        Assert.Equal(
            (false, false, 3),
            (await VerifyWithCacheAsync("alice", "wrong"), await VerifyWithCacheAsync("alice", "wrong"),
                _verifications));
        Assert.Equal((true, 4), (await VerifyWithCacheAsync("bob", "secret"), _verifications));
    }

    ValueTask<SessionCredential?> IPasswords.VerifyAsync(string user, string password, CancellationToken cancellation)
    {
        _verifications++;
        return new(password == _correctPassword ? new SessionCredential(() => password == _correctPassword) : null);
    }

    private async Task<bool> VerifyWithCacheAsync(string user, string password) =>
        await _passwords.VerifyAsync(user, password) is not null;
}
