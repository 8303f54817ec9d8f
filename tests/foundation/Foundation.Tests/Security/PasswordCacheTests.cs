using Microsoft.Extensions.Time.Testing;
using Milena.Security.Authentication;

namespace Milena.Foundation.Tests.Security;

/// <summary>Tests the cache that avoids verifying a password again on every request.</summary>
public sealed class PasswordCacheTests : IPasswords
{
    private readonly FakeTimeProvider _time = new();
    private readonly CachedPasswords _passwords;
    private object _credential = new();
    private string _right = "secret";
    private int _verifications;

    public PasswordCacheTests() => _passwords = new CachedPasswords(this, _ => _credential, _time);

    [Fact]
    public async Task A_right_password_is_judged_again_after_a_minute_and_with_another_credential()
    {
        Assert.Equal(
            (true, true, 1), (await IsRight("alice", "secret"), await IsRight("alice", "secret"), _verifications));
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal((true, 2), (await IsRight("alice", "secret"), _verifications));
        _right = "another";
        _credential = new object();
        Assert.Equal(
            (false, true, 4), (await IsRight("alice", "secret"), await IsRight("alice", "another"), _verifications));
    }

    [Fact]
    public async Task A_wrong_password_is_judged_each_time()
    {
        await IsRight("alice", "secret");
        Assert.Equal(
            (false, false, 3), (await IsRight("alice", "wrong"), await IsRight("alice", "wrong"), _verifications));
        Assert.Equal((true, 4), (await IsRight("bob", "secret"), _verifications));
    }

    ValueTask<bool> IPasswords.VerifyAsync(string user, string password, CancellationToken cancellation)
    {
        _verifications++;
        return new(password == _right);
    }

    private ValueTask<bool> IsRight(string user, string password) => _passwords.VerifyAsync(user, password);
}
