using System.Text;
using Milena.Security;
using Milena.Security.Authentication;

namespace Milena.Foundation.Tests.Security;

public class ScramLoginTests
{
    /// <summary>The example of RFC 7677, section 3: the password is "pencil".</summary>
    private static readonly byte[] Salt = Convert.FromBase64String("W22ZaJ0SNY7soEsUEjb6gQ==");

    private readonly Users _users = new();

    [Fact]
    public async Task The_RFC_7677_example_is_reproduced_exactly()
    {
        _users.Add(
            "user",
            ScramCredential.Of(
                ScramHash.Sha256, Salt, ScramCredential.SaltedPassword(ScramHash.Sha256, "pencil", Salt, 4096), 4096));
        var exchange = new ScramMechanism(new ScramUsers(ScramHash.Sha256, _users))
            .Begin("%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0");
        var challenge = Assert.IsType<ExchangeStep.Challenge>(
            await exchange.SendTextAsync("n,,n=user,r=rOprNGfwEbeRWgbNEkqO"));
        Assert.Equal(
            "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096",
            challenge.Bytes.Text());
        var accepted = Assert.IsType<ExchangeStep.Accepted>(
            await exchange.SendTextAsync(
                "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="));
        Assert.Equal(
            ("User:user", "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="),
            (accepted.Principal.ToString(), accepted.Bytes.Text()));
    }

    [Theory]
    [InlineData(ScramHash.Sha256)]
    [InlineData(ScramHash.Sha512)]
    public async Task Only_the_correct_password_is_accepted(ScramHash hash)
    {
        _users.Add("al,i=ce", ScramCredential.Of(hash, "secret"));
        Assert.Equal(
            "User:al,i=ce",
            Assert.IsType<ExchangeStep.Accepted>(await LogIn(hash, "al,i=ce", "secret")).Principal.ToString());
        Assert.IsType<ExchangeStep.Rejected>(await LogIn(hash, "al,i=ce", "Secret"));
    }

    [Fact]
    public async Task An_unknown_user_cannot_be_distinguished_from_a_wrong_password()
    {
        _users.Add("alice", ScramCredential.Of(ScramHash.Sha256, "secret", 8192));
        var known = await GetChallengeAsync("alice");
        var unknown = await GetChallengeAsync("bob");
        Assert.Equal(known.Length, unknown.Length);
        Assert.EndsWith(",i=8192", unknown);
        Assert.Equal(GetSalt(unknown), GetSalt(await GetChallengeAsync("bob")));
        Assert.NotEqual(GetSalt(unknown), GetSalt(await GetChallengeAsync("carol")));
        var wrong = Assert.IsType<ExchangeStep.Rejected>(await LogIn(ScramHash.Sha256, "alice", "wrong"));
        var nobody = Assert.IsType<ExchangeStep.Rejected>(await LogIn(ScramHash.Sha256, "bob", "wrong"));
        Assert.Equal((wrong.Response, wrong.Bytes.Text()), (nobody.Response, nobody.Bytes.Text()));
    }

    [Theory]
    [InlineData("")]
    [InlineData("n,,")]
    [InlineData("n,,n=alice")]
    [InlineData("n,,n=,r=abc")]
    [InlineData("n,,n=alice,r=")]
    [InlineData("n,,n=al=ice,r=abc")]
    [InlineData("n,,m=x,n=alice,r=abc")]
    [InlineData("n,,n=alice,r=abc,m=x")]
    [InlineData("x,,n=alice,r=abc")]
    [InlineData("p=tls-unique,,n=alice,r=abc")]
    [InlineData("n,a=bob,n=alice,r=abc")]
    public async Task A_malformed_client_first_message_is_rejected(string message) =>
        Assert.IsType<ExchangeStep.Rejected>(await CreateMechanism(ScramHash.Sha256).Begin().SendTextAsync(message));

    [Theory]
    [InlineData("c=biws,r={0},p=AAAA")]
    [InlineData("c=biws,r={0}")]
    [InlineData("c=biws,r={0},p=!")]
    [InlineData("c=biws,r=other,p=AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=")]
    [InlineData("c=eSws,r={0},p=AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=")]
    public async Task A_malformed_client_final_message_is_rejected_and_ends_the_exchange(string form)
    {
        _users.Add("alice", ScramCredential.Of(ScramHash.Sha256, "secret"));
        var exchange = CreateMechanism(ScramHash.Sha256).Begin();
        var nonce = Assert.IsType<ExchangeStep.Challenge>(await exchange.SendTextAsync("n,,n=alice,r=abc"))
            .Bytes.Text()
            .Split(',')[0][2..];
        Assert.IsType<ExchangeStep.Rejected>(await exchange.SendTextAsync(string.Format(null, form, nonce)));
        Assert.IsType<ExchangeStep.Rejected>(await exchange.SendTextAsync("n,,n=alice,r=abc"));
    }

    [Fact]
    public async Task An_old_librdkafka_that_repeats_its_nonce_is_asked_to_update()
    {
        var exchange = CreateMechanism(ScramHash.Sha256).Begin();
        var nonce = Assert.IsType<ExchangeStep.Challenge>(await exchange.SendTextAsync("n,,n=alice,r=abc"))
            .Bytes.Text()
            .Split(',')[0][2..];
        var rejected = Assert.IsType<ExchangeStep.Rejected>(
            await exchange.SendTextAsync($"c=biws,r=abc{nonce},p=AAAA"));
        Assert.All(
            [rejected.Response, rejected.Reason], text => Assert.Matches("librdkafka is too old .*2.6.1.*PLAIN", text));
    }

    [Fact]
    public async Task Plaintext_passwords_are_verified_against_SCRAM_credentials()
    {
        _users.Add("alice", ScramCredential.Of(ScramHash.Sha512, "secret"));
        var passwords = new ScramPasswords([new(ScramHash.Sha256, new Users()), new(ScramHash.Sha512, _users)]);
        var credential = await passwords.VerifyAsync("alice", "secret");
        Assert.True(credential?.IsValid);
        Assert.Null(await passwords.VerifyAsync("alice", "wrong"));
        Assert.Null(await passwords.VerifyAsync("bob", "secret"));

        _users.Add("alice", ScramCredential.Of(ScramHash.Sha512, "another"));
        Assert.False(credential!.IsValid);
    }

    private ScramMechanism CreateMechanism(ScramHash hash) => new(new ScramUsers(hash, _users));

    [Theory]
    [InlineData(1, true)]
    [InlineData(0, false)]
    public async Task A_delegation_token_logs_in_as_its_owner_until_it_expires(int hoursLeft, bool isAccepted)
    {
        var end = DateTimeOffset.UtcNow.AddHours(hoursLeft).ToUnixTimeMilliseconds();
        IssuedToken? token = new("id", "User:alice", "User:bob", [], 0, end, end);
        var tokens = new DelegationTokens("key", _ => token, () => Task.CompletedTask, TimeProvider.System);
        var step = await tokens.AcceptAsync("id", default);
        Assert.Equal(
            isAccepted,
            step is ExchangeStep.Accepted { Principal.Name: "alice", IsDelegated: true, ValidUntil: not null });
        Assert.Equal(isAccepted, step is ExchangeStep.Accepted { Credential.IsValid: true });

        token = null;
        Assert.False(step is ExchangeStep.Accepted { Credential.IsValid: true });
    }

    private async Task<string> GetChallengeAsync(string user) =>
        Assert.IsType<ExchangeStep.Challenge>(
            await CreateMechanism(ScramHash.Sha256).Begin().SendTextAsync($"n,,n={user},r=abc"))
            .Bytes.Text();

    private static string GetSalt(string challenge) => challenge.Split(',')[1];

    [Fact]
    public async Task Only_a_broker_may_act_as_a_service()
    {
        _users.Add("broker", ScramCredential.Of(ScramHash.Sha256, "secret"));
        _users.Add("alice", ScramCredential.Of(ScramHash.Sha256, "secret"));
        Assert.Equal(
            "Service:sql",
            Assert.IsType<ExchangeStep.Accepted>(await ActAs("Service:sql", "broker")).Principal.ToString());
        Assert.IsType<ExchangeStep.Rejected>(await ActAs("Service:sql", "alice"));

        async Task<ExchangeStep> ActAs(string service, string user)
        {
            var exchange =
                new ScramMechanism(
                    new ScramUsers(ScramHash.Sha256, _users),
                    new ServiceLogins((principal, _) => principal.Name == "broker")).Begin();
            var challenge = Assert.IsType<ExchangeStep.Challenge>(
                await exchange.SendTextAsync($"n,a={service},n={user},r=abc"))
                .Bytes.Text();
            return await exchange.NextAsync(
                ScramClient.CreateFinalMessage(
                    ScramHash.Sha256, "secret", $"n={user},r=abc", challenge, $"n,a={service},"),
                CancellationToken.None);
        }
    }

    private async Task<ExchangeStep> LogIn(ScramHash hash, string user, string password)
    {
        var exchange = CreateMechanism(hash).Begin();
        var bare = $"n={user.Replace("=", "=3D").Replace(",", "=2C")},r=abc";
        var challenge = Assert.IsType<ExchangeStep.Challenge>(await exchange.SendTextAsync("n,," + bare)).Bytes.Text();
        return await exchange.NextAsync(
            ScramClient.CreateFinalMessage(hash, password, bare, challenge), CancellationToken.None);
    }

    private sealed class Users : IScramCredentials
    {
        private readonly SortedDictionary<string, ScramCredential> _all = new(StringComparer.Ordinal);

        public ScramCredential? First => _all.Values.FirstOrDefault();

        public void Add(string user, ScramCredential credential) => _all[user] = credential;

        public ScramCredential? Find(string user) => _all.GetValueOrDefault(user);
    }
}

/// <summary>The client side of SCRAM, implemented from the RFC independently of the server code.</summary>
internal static class ScramClient
{
    public static byte[] CreateFinalMessage(
        ScramHash hash, string password, string bare, string challenge, string header = "n,,")
    {
        var fields = challenge.Split(',');
        var salted = ScramCredential.SaltedPassword(
            hash, password, Convert.FromBase64String(fields[1][2..]), int.Parse(fields[2][2..], null));
        var withoutProof = $"c={Convert.ToBase64String(Encoding.UTF8.GetBytes(header))},{fields[0]}";
        var clientKey = Hmac(hash, salted, "Client Key");
        var storedKey = hash == ScramHash.Sha256
            ? System.Security.Cryptography.SHA256.HashData(clientKey)
            : System.Security.Cryptography.SHA512.HashData(clientKey);
        var signature = Hmac(hash, storedKey, $"{bare},{challenge},{withoutProof}");
        var proof = clientKey.Zip(signature, (a, b) => (byte)(a ^ b)).ToArray();
        return Encoding.UTF8.GetBytes($"{withoutProof},p={Convert.ToBase64String(proof)}");
    }

    private static byte[] Hmac(ScramHash hash, byte[] key, string data) => hash == ScramHash.Sha256
        ? System.Security.Cryptography.HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(data))
        : System.Security.Cryptography.HMACSHA512.HashData(key, Encoding.UTF8.GetBytes(data));
}
