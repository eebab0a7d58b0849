package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// If a mechanism is set, the clients authenticate over TLS.
var mechanism, user, password = os.Getenv("LOGIN_MECHANISM"), os.Getenv("LOGIN_USER"), os.Getenv("LOGIN_PASSWORD")

func tlsConfig() *tls.Config {
	pem, err := os.ReadFile(os.Getenv("LOGIN_CA"))
	if err != nil {
		panic(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	return &tls.Config{RootCAs: roots}
}

func franzMechanism() sasl.Mechanism {
	credentials := scram.Auth{User: user, Pass: password}
	return map[string]sasl.Mechanism{
		"PLAIN":         plain.Auth{User: user, Pass: password}.AsMechanism(),
		"SCRAM-SHA-256": credentials.AsSha256Mechanism(),
		"SCRAM-SHA-512": credentials.AsSha512Mechanism(),
	}[mechanism]
}

func franzLogin() []kgo.Opt {
	if mechanism == "" {
		return nil
	}
	return []kgo.Opt{kgo.DialTLSConfig(tlsConfig()), kgo.SASL(franzMechanism())}
}

func saramaLogin(config *sarama.Config) {
	if mechanism == "" {
		return
	}
	config.Net.TLS.Enable, config.Net.TLS.Config = true, tlsConfig()
	config.Net.SASL.Enable, config.Net.SASL.Mechanism = true, sarama.SASLMechanism(mechanism)
	config.Net.SASL.User, config.Net.SASL.Password = user, password
	config.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{} }
}

// sarama transports SCRAM messages, but the application must compute them.
type scramClient struct {
	session sasl.Session
	done    bool
}

func (*scramClient) Begin(_, _, _ string) error { return nil }
func (c *scramClient) Done() bool               { return c.done }

func (c *scramClient) Step(challenge string) (string, error) {
	var message []byte
	var err error
	if c.session == nil {
		c.session, message, err = franzMechanism().Authenticate(context.Background(), "")
	} else {
		c.done, message, err = c.session.Challenge([]byte(challenge))
	}
	return string(message), err
}
