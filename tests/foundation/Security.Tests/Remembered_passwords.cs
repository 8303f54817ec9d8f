using Milena.Security.Authentication;

namespace Milena.Security.Tests;

/// <summary>Passwords that come with each request are judged once in a while.</summary>
public sealed class Remembered_passwords : IPasswords
{
    private readonly Clock _time = new();
    private readonly RememberedPasswords _passwords;
    private object _credential = new();
    private string _right = "secret";
    private int _judged;

    public Remembered_passwords() => _passwords = new RememberedPasswords(this, _ => _credential, _time);

    [Fact]
    public void A_right_password_is_judged_again_after_a_minute_and_with_another_credential()
    {
        Assert.Equal((true, true, 1), (_passwords.IsRight("alice", "secret"), _passwords.IsRight("alice", "secret"), _judged));
        _time.Minutes++;
        Assert.Equal((true, 2), (_passwords.IsRight("alice", "secret"), _judged));
        (_right, _credential) = ("another", new object());
        Assert.Equal((false, true, 4), (_passwords.IsRight("alice", "secret"), _passwords.IsRight("alice", "another"), _judged));
    }

    [Fact]
    public void A_wrong_password_is_judged_each_time()
    {
        _passwords.IsRight("alice", "secret");
        Assert.Equal((false, false, 3), (_passwords.IsRight("alice", "wrong"), _passwords.IsRight("alice", "wrong"), _judged));
        Assert.Equal((true, 4), (_passwords.IsRight("bob", "secret"), _judged));
    }

    bool IPasswords.IsRight(string user, string password)
    {
        _judged++;
        return password == _right;
    }

    private sealed class Clock : TimeProvider
    {
        public int Minutes { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => 60 * Minutes;
    }
}
